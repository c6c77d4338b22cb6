using System.Collections.Concurrent;

namespace Ccr.Artemis;

/// <summary>
/// The owners and groups of a checkpoint's files. Only a program of root can change them. Machines number their
/// accounts differently, so a restart looks for the name first, as tar does.
/// </summary>
internal sealed class FileOwners
{
    private const int Version = 1;

    /// <summary>A lookup may ask a directory server, which no checkpoint should wait for twice.</summary>
    private static readonly ConcurrentDictionary<Owner, (string User, string Group)> s_names = new();

    /// <summary>Without the files of root:root.</summary>
    private readonly Dictionary<FileKey, Owner> _files = [];

    /// <summary>Null for an ordinary user.</summary>
    internal static FileOwners? Create() => Libc.geteuid() == 0 ? new() : null;

    /// <summary>Null if the checkpoint has none, or this user cannot restore them.</summary>
    internal static FileOwners? Read(BinaryReader reader)
    {
        if (reader.BaseStream.ReadByte() != 1 || Create() is not { } owners)
        {
            return null;
        }

        reader.RequireVersion(Version);
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            Owner owner = new(ReadId(Accounts.UserId), ReadId(Accounts.GroupId));
            for (int files = reader.ReadInt32(); files > 0; files--)
            {
                owners._files[reader.ReadKey()] = owner;
            }
        }

        return owners;

        uint ReadId(Func<string, int?> find)
        {
            uint saved = reader.ReadUInt32();
            return (uint?)find(reader.ReadString()) ?? saved;
        }
    }

    internal void Add(FileKey key, FileState file)
    {
        if (file.Owner != default)
        {
            _files[key] = file.Owner;
        }
    }

    internal Owner Of(FileKey key) => _files.GetValueOrDefault(key);

    internal void Write(BinaryWriter writer)
    {
        ILookup<Owner, FileKey> owners = _files.ToLookup(one => one.Value, one => one.Key);
        writer.Write(true);
        writer.Write(Version);
        writer.Write(owners.Count);
        foreach (IGrouping<Owner, FileKey> files in owners)
        {
            (string user, string group) = s_names.GetOrAdd(
                files.Key, static one => (Accounts.NameOfUser((int)one.User), Accounts.NameOfGroup((int)one.Group)));
            writer.Write(files.Key.User);
            writer.Write(user);
            writer.Write(files.Key.Group);
            writer.Write(group);
            writer.Write(files.Count());
            foreach (FileKey file in files)
            {
                writer.WriteKey(file);
            }
        }
    }

    internal readonly record struct Owner(uint User, uint Group);
}
