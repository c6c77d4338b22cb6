using System.Text.Json;
using System.Text.Json.Serialization;

namespace Ccr.Artemis;

/// <summary>What a group's doors cost: how long answers have waited there for their checkpoint.</summary>
/// <param name="Connections">That are open.</param>
/// <param name="Answers">That have left since the door was started.</param>
/// <param name="MedianNs">Half of the last thousand have waited no longer.</param>
/// <param name="TailNs">99 of 100 have waited no longer.</param>
public sealed record DoorReport(int Connections, long Answers, long MedianNs, long TailNs)
{
    /// <summary>Null: the group has no door that runs, or that has said nothing yet.</summary>
    internal static DoorReport? Read(GroupFolder folder)
    {
        try
        {
            return folder.Door is null
                ? null
                : JsonSerializer.Deserialize(File.ReadAllText(folder.DoorFigures), DoorReportForm.Default.DoorReport);
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            return null;
        }
    }

    internal void Write(GroupFolder folder)
    {
        // In place, and always as long: a file system forces a file that is cut or replaced, and the door would wait.
        using FileStream file = new(folder.DoorFigures, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        file.Write(System.Text.Encoding.UTF8.GetBytes(
            JsonSerializer.Serialize(this, DoorReportForm.Default.DoorReport).PadRight(160) + "\n"));
    }
}

/// <summary>The form of door.json.</summary>
[JsonSerializable(typeof(DoorReport))]
internal sealed partial class DoorReportForm : JsonSerializerContext;
