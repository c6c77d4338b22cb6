using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Commands;

/// <summary>What list and show add to an open transaction: its program, its Servers, its locks and its waits.</summary>
internal sealed class OpenDetails
{
    private const int NamesInCell = 3;

    private readonly OpenTransactions _open;

    private OpenDetails(OpenTransactions open) => _open = open;

    /// <summary>
    /// The columns that follow those of list. A pipe gets none, because a script may read the rest of a line as its
    /// note.
    /// </summary>
    public static string[] ColumnsFor(Terminal terminal) =>
        terminal.DrawsTables ? ["program", "process", "user", "servers", "locks", "waiters"] : [];

    public static async Task<OpenDetails> OfAsync(OperatorClient manager, Actions actions, CancellationToken cancel)
    {
        OpenTransactions open = await OpenTransactions.ReadAsync(
            manager.Identity.Node, actions.Items.Select(one => one.Action),
            (node, some) => manager.ViewAsync(node, some, cancel));
        return new(open);
    }

    /// <summary>Says what could not be read.</summary>
    public void Remark(Terminal terminal)
    {
        foreach (string note in _open.Notes)
        {
            terminal.Remark(note);
        }
    }

    public JsonArray NotesToJson() => JsonForms.Array(_open.Notes, note => note);

    public JsonObject ToJson(ActionStatus action)
    {
        OpenTransaction open = Of(action);
        JsonObject json = JsonForms.Of(action);
        json["program"] = open.Program?.Name;
        json["process"] = open.Program is { ProcessId: > 0 } ? open.Program.ProcessId : null;
        json["user"] = open.Program is { User.Length: > 0 } ? open.Program.User : null;
        json["servers"] = JsonForms.Array(open.Servers, name => name);
        json["serverCount"] = open.Servers.Count + open.MoreServers;
        json["locks"] = JsonForms.Array(open.Locks, one => new JsonObject
        {
            ["server"] = one.Server,
            ["name"] = one.Lock.Name,
            ["exclusive"] = one.Lock.IsExclusive,
            ["waiters"] = JsonForms.Array(one.Lock.Waiters, waiter => waiter.ToString()),
            ["waiterCount"] = one.Lock.Waiters.Count + one.Lock.MoreWaiters,
            ["failedRequests"] = one.Lock.Failed,
        });
        json["lockCount"] = open.LockCount;
        json["waitsFor"] = JsonForms.Array(open.Awaited, one => new JsonObject
        {
            ["server"] = one.Server,
            ["name"] = one.Lock.Name,
            ["holder"] = one.Lock.Holder.ToString(),
        });
        return json;
    }

    /// <summary>The values of <see cref="ColumnsFor"/>.</summary>
    public string[] Cells(ActionStatus action)
    {
        OpenTransaction open = Of(action);
        string[] waiters = [.. open.Locks.SelectMany(one => one.Lock.Waiters).Distinct().Select(id => id.ToString())];
        return
        [
            open.Program?.Name ?? "",
            open.Program is { ProcessId: > 0 } ? $"{open.Program.ProcessId}" : "",
            open.Program?.User ?? "",
            Some(open.Servers, open.Servers.Count + open.MoreServers, int.MaxValue),
            Some(open.Locks.Select(one => $"{one.Server}:{one.Lock.Name}"), open.LockCount, NamesInCell),
            Some(waiters, waiters.Length + open.Locks.Sum(one => one.Lock.MoreWaiters), NamesInCell),
        ];
    }

    /// <summary>Prints the lines of show.</summary>
    public void Print(Terminal terminal, ActionStatus action)
    {
        OpenTransaction open = Of(action);
        if (open.Program is { } program)
        {
            terminal.Line($"program  {program.Name}"
                + (program.ProcessId > 0 ? $", process {program.ProcessId} at {action.Action.Owner}" : "")
                + (program.User.Length > 0 ? $", user {program.User}" : ""));
        }

        if (open.Servers.Count > 0)
        {
            terminal.Line($"servers  {Some(open.Servers, open.Servers.Count + open.MoreServers, int.MaxValue)}");
        }

        foreach ((string server, HeldLock held) in open.Locks)
        {
            string waiters = Some(held.Waiters.Select(id => id.ToString()), held.Waiters.Count + held.MoreWaiters, 10);
            terminal.Line($"lock     {server}:{held.Name}, {(held.IsExclusive ? "exclusive" : "shared")}"
                + (waiters.Length > 0 ? $"; waiting: {waiters}" : "")
                + (held.Failed > 0 ? $"; failed requests: {held.Failed}" : ""));
        }

        if (open.LockCount - open.Locks.Count() is > 0 and long more)
        {
            terminal.Line($"lock     and {more} more");
        }

        foreach ((string server, HeldLock awaited) in open.Awaited)
        {
            terminal.Line($"waits    for {server}:{awaited.Name}, which {awaited.Holder} holds");
        }
    }

    private static string Some(IEnumerable<string> names, long total, int most)
    {
        string[] shown = [.. names.Take(most)];
        return shown.Length == total ? string.Join(", ", shown)
            : shown.Length == 0 ? $"{total}"
            : $"{string.Join(", ", shown)} and {total - shown.Length} more";
    }

    private OpenTransaction Of(ActionStatus action) => _open.Find(action.Action) ?? new OpenTransaction();
}
