using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Operator;

/// <summary>Asks this node's Servers for their locks. The manager keeps no record of locks.</summary>
internal sealed class ServerLocks(ServerRegistry servers, TimeProvider time)
{
    private const int BytesMax = 400_000, NotesMax = 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>The transactions that hold a lock on which others have failed, each with its worst lock.</summary>
    public async Task<IReadOnlyList<Blocker>> BlockersAsync(CancellationToken cancellation) =>
    [
        .. from use in (await AskAsync([], _ => true).WaitAsync(cancellation).ConfigureAwait(false)).Uses
           where use.Held.Count > 0
           select new Blocker(
               use.Action, use.Server, use.Held[0].Name, use.Held.Sum(one => one.Failed),
               use.Held.Max(one => one.FailedForMs)),
    ];

    /// <summary>The locks and waits of these transactions at the chosen Servers.</summary>
    public async Task<OpenView> AskAsync(IReadOnlyList<AtomicActionId> actions, Func<string, bool> isChosen)
    {
        OpenView[] views = await Task.WhenAll(
            servers.Connected().Where(one => isChosen(one.Name))
                .Select(one => AskAsync(one.Name, one.Kind, one.Session, actions))).ConfigureAwait(false);
        LockUse[] uses = [.. views.SelectMany(one => one.Uses)];
        int fitting = FrameBudget.Count(uses, BytesMax);
        List<string> notes = [.. views.SelectMany(one => one.Notes).Take(NotesMax)];
        if (fitting < uses.Length)
        {
            notes.Add("Some locks are left out, because there are too many. 'ccrctl show ID' has them.");
        }

        return new OpenView([], uses[..fitting], notes);
    }

    private async Task<OpenView> AskAsync(
        string server, string kind, Session session, IReadOnlyList<AtomicActionId> actions)
    {
        if (session.Locks is not { } questions)
        {
            return new([], [], kind == "files" ? [$"The Server {server} does not support lock reports."] : []);
        }

        return await questions.AskAsync(at => session.Send(new AskOpen(at, null, actions)), Timeout, time)
            .ConfigureAwait(false) ?? new([], [], [$"The Server {server} does not answer, so its locks are unknown."]);
    }
}

/// <summary>An open transaction whose locks others have failed on.</summary>
/// <param name="Action">The transaction.</param>
/// <param name="Server">Where it holds the locks.</param>
/// <param name="Name">The lock with the most failures.</param>
/// <param name="Failed">How many requests have failed.</param>
/// <param name="FailedForMs">The time since the first of them.</param>
internal sealed record Blocker(AtomicActionId Action, string Server, string Name, long Failed, long FailedForMs);
