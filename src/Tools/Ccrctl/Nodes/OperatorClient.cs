using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Nodes;

/// <summary>An operator's session with the CCR Manager of one node (asn1/CCR-Session.asn1, role operator).</summary>
internal sealed class OperatorClient : IAsyncDisposable
{
    private const int ProtocolVersion = 1;

    private readonly RequestConnection<SessionMessage> _requests;

    private OperatorClient(RequestConnection<SessionMessage> requests, Welcome welcome)
    {
        _requests = requests;
        Identity = welcome.Identity;
    }

    /// <summary>Who the manager is.</summary>
    public ManagerIdentity Identity { get; }

    /// <summary>Opens the session.</summary>
    /// <exception cref="CommandFailedException">The node cannot be reached, refuses, or is before 0.6.0.</exception>
    public static async Task<OperatorClient> ConnectAsync(NodeLayout node, CancellationToken cancellation)
    {
        RequestConnection<SessionMessage> requests = await RequestConnection<SessionMessage>.OpenAsync(
            node.ManagerSocket, "The CCR Manager", SessionMessage.Decode, cancellation).ConfigureAwait(false);
        try
        {
            SessionMessage answer = await requests.AskAsync(
                RequestConnection<SessionMessage>.Unnumbered,
                new Hello(ProtocolVersion, SessionRole.Operator, "ccrctl", null),
                cancellation).ConfigureAwait(false);
            Welcome welcome = Expect<Welcome>(answer);
            return ManagerSession.ObjectionTo(welcome) is { } objection
                ? throw new CommandFailedException(ExitCodes.Refused, objection.Text)
                : new OperatorClient(requests, welcome);
        }
        catch
        {
            await requests.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>How the manager is.</summary>
    public Task<Status> StatusAsync(CancellationToken cancellation) =>
        AskAsync<Status>(reference => new AskStatus(reference), cancellation);

    /// <summary>The actions that the manager has, or one alone with its branches.</summary>
    public async Task<Actions> ActionsAsync(
        AtomicActionId? action, bool held, int limit, CancellationToken cancellation)
    {
        Actions first = await AskAsync<Actions>(
            reference => new AskActions(reference, action, held, limit), cancellation).ConfigureAwait(false);
        return !first.More ? first : first with
        {
            Items = await WholeAsync(first, part => part.Items, part => part.More, cancellation).ConfigureAwait(false),
            More = false,
        };
    }

    /// <summary>What all nodes recorded of an action.</summary>
    public async Task<Trace> TraceAsync(AtomicActionId action, CancellationToken cancellation)
    {
        Trace first = await AskAsync<Trace>(reference => new AskTrace(reference, action), cancellation)
            .ConfigureAwait(false);
        return !first.More ? first : first with
        {
            Events = await WholeAsync(first, part => part.Events, part => part.More, cancellation)
                .ConfigureAwait(false),
            More = false,
        };
    }

    /// <summary>Ends the wait between two tries of recovery; answers with the manager's sentence.</summary>
    public async Task<string> RecoverAsync(AtomicActionId? action, CancellationToken cancellation) =>
        (await AskAsync<Accomplished>(r => new RecoverNow(r, action), cancellation).ConfigureAwait(false)).Text;

    /// <summary>What became of an action, as a Client would be told.</summary>
    public Task<OutcomeIs> OutcomeAsync(AtomicActionId action, CancellationToken cancellation) =>
        AskAsync<OutcomeIs>(reference => new AskOutcome(reference, action, FromOutside: true), cancellation);

    /// <summary>Takes a heuristic decision; answers with the manager's sentence.</summary>
    public Task<string> ResolveAsync(
        AtomicActionId action, BranchId? branch, Decision decision, CancellationToken cancellation) =>
        OrderAsync(r => new Resolve(r, action, branch, decision, Environment.UserName), cancellation);

    /// <summary>Forgets the recorded damage of an action (SEM-4).</summary>
    public Task<string> ForgetAsync(AtomicActionId action, CancellationToken cancellation) =>
        OrderAsync(r => new ForgetDamage(r, action, Environment.UserName), cancellation);

    /// <summary>Accepts a known node's name on another log (SEM-6).</summary>
    public Task<string> ResetNodeAsync(NodeName node, CancellationToken cancellation) =>
        OrderAsync(r => new ResetNode(r, node, Environment.UserName), cancellation);

    /// <summary>Every prepared branch on the node's databases.</summary>
    public async Task<Orphans> OrphansAsync(string? database, CancellationToken cancellation)
    {
        Orphans first = await AskAsync<Orphans>(reference => new AskOrphans(reference, database), cancellation)
            .ConfigureAwait(false);
        return !first.More ? first : first with
        {
            Items = await WholeAsync(first, part => part.Items, part => part.More, cancellation).ConfigureAwait(false),
            More = false,
        };
    }

    /// <summary>Makes a database known; answers with what is doubtful about it.</summary>
    public Task<string> RegisterDatabaseAsync(
        string name, string kind, string connection, string driver, string path, CancellationToken cancellation)
    {
        try
        {
            // A URL's scheme overrides the default kind.
            kind = kind == ConnectionUrl.PostgreSql ? ConnectionUrl.KindOf(connection) ?? kind : kind;
            connection = ConnectionUrl.ToConnectionString(connection, kind);
        }
        catch (ArgumentException wrong)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"The connection string of {name} is not valid: {wrong.Message}", wrong);
        }

        return OrderAsync(r => new RegisterDatabase(r, name, kind, connection, driver, path), cancellation);
    }

    /// <summary>Scans the databases now; answers with what each showed.</summary>
    public Task<string> ScanDatabasesAsync(CancellationToken cancellation) =>
        OrderAsync(r => new ScanDatabases(r), cancellation);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _requests.DisposeAsync();

    internal Task<NodeHealth> HealthAsync(CancellationToken cancellation) =>
        AskAsync<NodeHealth>(r => new AskHealth(r), cancellation);

    internal Task<NodeHealth> HealthOfAllAsync(CancellationToken cancellation) =>
        AskAsync<NodeHealth>(r => new AskHealth(r) { AllNodes = true }, cancellation);

    internal Task<string> DrainAsync(bool drains, CancellationToken cancellation) =>
        OrderAsync(r => new DrainNode(r, drains, Environment.UserName), cancellation);

    internal Task<string> RetireAsync(NodeName node, CancellationToken cancellation) =>
        OrderAsync(r => new RetirePeer(r, node, Environment.UserName), cancellation);

    internal async Task<OpenView> ViewAsync(NodeName node, AtomicActionId[] actions, CancellationToken cancellation) =>
        (await AskAsync<OpenReport>(r => new AskOpen(r, node, actions), cancellation).ConfigureAwait(false)).View;

    internal Task<Rollbacks> RollbacksAsync(CancellationToken cancellation) =>
        AskAsync<Rollbacks>(r => new AskRollbacks(r), cancellation);

    internal Task<string> RollBackAsync(AtomicActionId action, CancellationToken cancellation) =>
        OrderAsync(r => new RollBackOpen(r, action, Environment.UserName), cancellation);

    internal Task<Accomplished> RemoveDatabaseAsync(string name, DatabaseRemoval removal, CancellationToken cancel) =>
        AskAsync<Accomplished>(
            at => new RegisterDatabase(at, name, "removed", "", "", "") { Removal = removal }, cancel);

    /// <summary>A list of which only the first part fitted: asks for the others.</summary>
    private async Task<List<TItem>> WholeAsync<TPart, TItem>(
        TPart first, Func<TPart, IReadOnlyList<TItem>> items, Func<TPart, bool> more, CancellationToken cancellation)
        where TPart : SessionMessage
    {
        List<TItem> all = [.. items(first)];
        for (TPart part = first; more(part);)
        {
            part = await AskAsync<TPart>(reference => new AskRest(reference), cancellation).ConfigureAwait(false);
            all.AddRange(items(part));
        }

        return all;
    }

    internal async Task<string> OrderAsync(Func<long, SessionMessage> order, CancellationToken cancellation)
    {
        try
        {
            return (await AskAsync<Accomplished>(order, cancellation).ConfigureAwait(false)).Text;
        }
        catch (CommandFailedException lost) when (lost.ExitCode == ExitCodes.Unreachable)
        {
            // The order may have been carried out: unknown is not no.
            throw new CommandFailedException(
                ExitCodes.Unknown,
                $"{lost.Message} It is unknown whether the command was executed: check with show.",
                lost);
        }
    }

    private async Task<TAnswer> AskAsync<TAnswer>(Func<long, SessionMessage> request, CancellationToken cancellation)
        where TAnswer : SessionMessage
    {
        long reference = _requests.NextReference();
        return Expect<TAnswer>(
            await _requests.AskAsync(reference, request(reference), cancellation).ConfigureAwait(false));
    }

    private static TAnswer Expect<TAnswer>(SessionMessage answer)
        where TAnswer : SessionMessage => answer switch
        {
            TAnswer expected => expected,
            RequestRefused refused => throw new CommandFailedException(ExitCodes.Refused, refused.Refusal.Text),
            _ => throw new CommandFailedException(
                ExitCodes.Unreachable,
                $"The CCR Manager sent the unexpected response {answer.GetType().Name}."),
        };
}
