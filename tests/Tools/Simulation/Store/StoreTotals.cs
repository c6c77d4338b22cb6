using System.Globalization;
using System.Text.Json.Nodes;

namespace Ccr.Simulation.Store;

/// <summary>A range of seeds of <see cref="StoreWorld"/>.</summary>
internal sealed class StoreTotals
{
    internal SortedDictionary<string, long> Counts { get; } = new(StringComparer.Ordinal);

    internal List<(ulong Seed, string Sentence)> Failures { get; } = [];

    /// <summary>The transcript of a single seed.</summary>
    private string Transcript { get; set; } = "";

    internal static StoreTotals Run(
        ulong first, ulong last, StoreFault fault, bool endsAtFailure, bool hasEvents = false)
    {
        StoreTotals totals = new();
        for (ulong done = 0; done <= last - first && !(endsAtFailure && totals.Failures.Count > 0); done++)
        {
            StoreResult result = StoreWorld.Run(first + done, fault, isWritten: first == last, hasEvents);
            totals.Transcript = result.Transcript;
            foreach ((string what, long count) in result.Counts.Append(new("seeds", 1)))
            {
                totals.Counts[what] = totals.Counts.GetValueOrDefault(what) + count;
            }

            if (result.Sentence is { } sentence)
            {
                totals.Failures.Add((first + done, sentence));
            }
        }

        return totals;
    }

    /// <summary>Returns the exit code.</summary>
    internal int Print(TextWriter output, bool json)
    {
        if (json)
        {
            output.WriteLine(new JsonObject
            {
                ["counts"] = new JsonObject(Counts.Select(one => KeyValuePair.Create(one.Key, (JsonNode?)one.Value))),
                ["failures"] = new JsonArray(
                    [.. Failures.Select(one => new JsonObject { ["seed"] = one.Seed, ["sentence"] = one.Sentence })]),
            }.ToJsonString());
        }
        else
        {
            output.Write(Transcript);
            foreach ((string what, long count) in Counts)
            {
                output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{what,-44} {count,12:N0}"));
            }

            Failures.ForEach(one => output.WriteLine($"FAILED: seed {one.Seed}: {one.Sentence}"));
        }

        return Failures.Count == 0 ? 0 : 1;
    }
}
