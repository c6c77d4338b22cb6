using System.Text.Json;
using System.Text.Json.Serialization;

namespace Ccr.Artemis;

/// <summary>How long responses have waited at a group's doors for their checkpoint.</summary>
/// <param name="Connections">The number of open connections.</param>
/// <param name="Answers">The number of responses released since the door process started.</param>
/// <param name="MedianNs">The median wait of the last thousand responses.</param>
/// <param name="TailNs">The 99th percentile of the same waits.</param>
internal sealed record DoorReport(int Connections, long Answers, long MedianNs, long TailNs)
{
    /// <summary>Null if no door process is running, or it has written no report yet.</summary>
    internal static DoorReport? Read(GroupFolder folder)
    {
        try
        {
            return folder.Door is null
                ? null
                : JsonSerializer.Deserialize(File.ReadAllText(folder.DoorFigures), DoorReportJson.Default.DoorReport);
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
            JsonSerializer.Serialize(this, DoorReportJson.Default.DoorReport).PadRight(160) + "\n"));
    }
}

/// <summary>The generated serializer of door.json.</summary>
[JsonSerializable(typeof(DoorReport))]
internal sealed partial class DoorReportJson : JsonSerializerContext;
