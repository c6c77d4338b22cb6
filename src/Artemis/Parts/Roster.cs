using System.Text.Json;
using System.Text.Json.Serialization;

namespace Ccr.Artemis;

/// <summary>From a checkpoint of the home on, these nodes had parts, with these hosts.</summary>
internal sealed record RosterEntry(long Since, Dictionary<string, int> Parts);

/// <summary>Which parts belong to each checkpoint: parts.json in the home's folder, written when they change.</summary>
internal sealed class Roster(GroupFolder folder)
{
    private const string FileName = "parts.json";

    private RosterEntry[] _entries = Read(Path.Combine(folder.Root, FileName));

    internal Dictionary<string, int> Of(long number) =>
        new(_entries.LastOrDefault(entry => entry.Since <= number)?.Parts ?? []);

    /// <summary>Durable when it returns, which is before the checkpoint is promised.</summary>
    /// <param name="number">The newest checkpoint. What was noted of later ones is of those that were lost.</param>
    /// <param name="parts">Its parts.</param>
    /// <param name="oldest">The oldest checkpoint that is kept.</param>
    internal void Note(long number, Dictionary<string, int> parts, long oldest)
    {
        if (_entries.All(entry => entry.Since <= number) && Of(number).ToHashSet().SetEquals(parts))
        {
            return;
        }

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
