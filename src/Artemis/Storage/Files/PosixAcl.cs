using System.Collections.Concurrent;

namespace Ccr.Artemis;

/// <summary>
/// Converts a POSIX ACL between the kernel's extended attribute and the form in a checkpoint. That form adds the name
/// of each account, for the reason that <see cref="FileOwners"/> gives.
/// </summary>
internal static class PosixAcl
{
    private const int Version = 1;
    private const int KernelVersion = 2;
    private const ushort NamedUser = 2;
    private const ushort NamedGroup = 8;

    private static readonly ConcurrentDictionary<(ushort Tag, int Id), string> s_names = new();

    internal static bool IsAttribute(string name) => name is "system.posix_acl_access" or "system.posix_acl_default";

    internal static byte[] FromKernel(byte[] attribute)
    {
        MemoryStream saved = new();
        using BinaryWriter writer = new(saved);
        using BinaryReader reader = new(new MemoryStream(attribute));
        reader.RequireVersion(KernelVersion);
        writer.Write(Version);
        while (reader.BaseStream.Position < attribute.Length)
        {
            Entry entry = Entry.Read(reader);
            entry.Write(writer);
            writer.Write(s_names.GetOrAdd((entry.Tag, entry.Id), static one => one.Tag switch
            {
                NamedUser => Accounts.NameOfUser(one.Id),
                NamedGroup => Accounts.NameOfGroup(one.Id),
                _ => "",
            }));
        }

        return saved.ToArray();
    }

    internal static byte[] ToKernel(byte[] saved)
    {
        MemoryStream attribute = new();
        using BinaryWriter writer = new(attribute);
        using BinaryReader reader = new(new MemoryStream(saved));
        reader.RequireVersion(Version);
        writer.Write(KernelVersion);
        while (reader.BaseStream.Position < saved.Length)
        {
            (Entry entry, string name) = (Entry.Read(reader), reader.ReadString());
            int? local = entry.Tag switch
            {
                NamedUser => Accounts.UserId(name),
                NamedGroup => Accounts.GroupId(name),
                _ => null,
            };
            (entry with { Id = local ?? entry.Id }).Write(writer);
        }

        return attribute.ToArray();
    }

    private readonly record struct Entry(ushort Tag, ushort Permissions, int Id)
    {
        internal static Entry Read(BinaryReader reader) =>
            new(reader.ReadUInt16(), reader.ReadUInt16(), reader.ReadInt32());

        internal void Write(BinaryWriter writer)
        {
            writer.Write(Tag);
            writer.Write(Permissions);
            writer.Write(Id);
        }
    }
}
