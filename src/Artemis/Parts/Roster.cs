using System.Text.Json;
using System.Text.Json.Serialization;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// From a checkpoint of the home on, these nodes had parts, with these hosts. A lodger, which is a part on the home's
/// own node, stands there as "NODE/PART".
/// </summary>
internal sealed record RosterEntry(long Since, Dictionary<string, int> Parts);

/// <summary>Which parts belong to each checkpoint: parts.json in the home's folder, written when they change.</summary>
internal sealed class Roster(GroupFolder folder)
{
    private const string FileName = "parts.json";

    private volatile RosterEntry[] _entries = Read(Path.Combine(folder.Root, FileName));

    internal static string KeyOf(string node, PartName lodger) => $"{node}/{lodger}";

    /// <summary>Null: the key is another node.</summary>
    internal static PartName? LodgerOf(string key) =>
        key.Split('/') is [_, var part] ? GroupFolder.PartOf(part) : null;

    /// <summary>Those of the checkpoints that a restart may come to need, and of the newest one.</summary>
    internal IEnumerable<PartName> LodgersOf(GroupStore store) => store.Restartable().Select(one => one.Number)
        .Append(long.MaxValue).SelectMany(number => Of(number).Keys).Select(LodgerOf).OfType<PartName>();

    internal Dictionary<string, int> Of(long number) =>
        new(_entries.LastOrDefault(entry => entry.Since <= number)?.Parts ?? []);

    /// <summary>Durable when it returns, which is before the checkpoint is promised.</summary>
    /// <param name="number">The newest checkpoint. What was noted of later ones is of those that were lost.</param>
    /// <param name="parts">Its parts.</param>
    /// <param name="store">Has the older ones.</param>
    internal void Note(long number, Dictionary<string, int> parts, GroupStore store)
    {
        if (_entries.All(entry => entry.Since <= number) && Of(number).ToHashSet().SetEquals(parts))
        {
            return;
        }

        long oldest = store.Read(state => state.Checkpoints.FirstOrDefault()?.Number ?? 0);
        int first = Math.Max(0, Array.FindLastIndex(_entries, entry => entry.Since <= oldest));
        RosterEntry[] entries = [.. _entries.Skip(first).Where(entry => entry.Since < number), new(number, parts)];
        DiskFolder disk = new(folder.Root);
        disk.Remove(FileName + ".fresh");
        using (IStoreFile file = disk.Create(FileName + ".fresh"))
        {
            file.WriteAt(0, JsonSerializer.SerializeToUtf8Bytes(entries, RosterForm.Default.RosterEntryArray));
            file.Force();
        }

        disk.Rename(FileName + ".fresh", FileName);
        disk.Force();
        _entries = entries;
    }

    private static RosterEntry[] Read(string path)
    {
        try
        {
            return File.Exists(path)
                ? JsonSerializer.Deserialize(File.ReadAllBytes(path), RosterForm.Default.RosterEntryArray) ?? []
                : [];
        }
        catch (JsonException e)
        {
            throw new InvalidDataException(
                $"'{path}' does not say which nodes have parts of the group ({e.Message}): correct it.", e);
        }
    }
}

/// <summary>The form of parts.json.</summary>
[JsonSourceGenerationOptions(WriteIndented = true)]
[JsonSerializable(typeof(RosterEntry[]))]
internal sealed partial class RosterForm : JsonSerializerContext;
