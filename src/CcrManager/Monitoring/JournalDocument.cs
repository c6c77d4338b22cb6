using System.Text.Json.Nodes;
using Ccr.CcrManager.Health;
using Ccr.Client.Watching;
using static Ccr.Monitoring.Json;

namespace Ccr.Monitoring;

/// <summary>The parts of api/state that are kept also while no page is open.</summary>
internal static class JournalDocument
{
    private const int OpenListed = 50;

    public static JsonObject? Of(TransactionJournal? journal)
    {
        if (journal is null)
        {
            return null;
        }

        TransactionWatch[] open = journal.Open;
        return new JsonObject
        {
            ["openTotal"] = open.Length,
            ["open"] = List(open.OrderBy(one => one.BeganAt).Take(OpenListed), one => new JsonObject
            {
                ["id"] = Text(one.Id),
                ["ageMs"] = (long)journal.Time.GetElapsedTime(one.BeganAt).TotalMilliseconds,
                ["waitsFor"] = Text(one.WaitsFor),
                ["route"] = Text(one.Route),
                ["traceId"] = one.TraceId,
            }),
            ["failed"] = List(journal.Failures, one => new JsonObject
            {
                ["id"] = Text(one.Id),
                ["at"] = one.At.ToUnixTimeMilliseconds(),
                ["subject"] = Text(one.Reason.Subject),
                ["reason"] = Text(one.Reason.Text.ReplaceLineEndings(" ")),
                ["route"] = Text(one.Route),
                ["traceId"] = one.TraceId,
            }),
        };
    }

    public static JsonObject Of(PastProblem past) => new()
    {
        ["kind"] = Text(past.Problem.Kind),
        ["level"] = Words(past.Problem.Level),
        ["subject"] = Text(past.Problem.Subject),
        ["cause"] = Text(past.Problem.Cause),
        ["first"] = past.First.ToUnixTimeMilliseconds(),
        ["last"] = past.Last.ToUnixTimeMilliseconds(),
    };
}
