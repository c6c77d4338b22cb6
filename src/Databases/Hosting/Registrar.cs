using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Takes databases into the registry, after the checks that can be made now.</summary>
internal sealed class Registrar(DatabaseSet databases, WorkerParts parts)
{
    private readonly SemaphoreSlim _one = databases.Changing;
    private readonly Dependents _dependents = new(databases, parts);

    /// <summary>Registers a database; gives what is doubtful about it, or nothing.</summary>
    /// <exception cref="CcrRefusedException">It was not registered.</exception>
    /// <exception cref="IOException">It could not be saved.</exception>
    public async Task<string> RegisterAsync(DatabaseDefinition asked, CancellationToken cancel)
    {
        await (databases.Tenants?.WaitUntilOpenAsync(asked.Name, cancel) ?? Task.CompletedTask).ConfigureAwait(false);
        DatabaseServer? served = databases.Dropped.MayKeep(asked.Name) ? databases.Find(asked.Name) : null;
        if (served is { Worker.Refused: null } && served.Definition == asked)
        {
            await RegisteredAsync(served, cancel).ConfigureAwait(false);
            await (parts.Options.AreOfProgram ? Task.CompletedTask : CheckedForCopiesAsync(served, cancel))
                .ConfigureAwait(false); // a program checks before its first branch there
            return "";
        }

        IDatabase database = OpenOrRefuse(asked);
        if (parts.Options.WhyOnlyLocal is { } why && database is SqlDatabase sql
            && sql.Address.Split('/') is [string host, _, ..] && !ProgramDatabases.IsLocal(host))
        {
            throw Refused(RefusalCode.Resource, $"{asked.Name} is outside this node's container. {why}");
        }

        Check check = await CheckAsync(asked, database, cancel).ConfigureAwait(false);
        await _one.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            if (databases.Find(asked.Name) is { Worker.Refused: null } meanwhile && meanwhile.Definition == asked)
            {
                served = meanwhile; // somebody else has registered the same
            }
            else
            {
                await (databases.Tenants?.AdmitAsync(asked, check.Unreachable, cancel) ?? Task.CompletedTask)
                    .ConfigureAwait(false);
                MayBeAdded(asked, check);
                await MayReplaceAsync(asked, database, check, cancel).ConfigureAwait(false);
                parts.Registry.Put(asked);
                long incarnation = parts.Registry.RaiseIncarnation();
                served = await databases.ServeAsync(asked, database, incarnation, check.Identity).ConfigureAwait(false);
            }
        }
        finally
        {
            databases.Tenants?.Reopen();
            _one.Release();
        }

        await RegisteredAsync(served, cancel).ConfigureAwait(false);
        await (check.Unreachable is null ? CheckedForCopiesAsync(served, cancel) : Task.CompletedTask)
            .ConfigureAwait(false);
        return string.Join(' ', check.Notes);
    }

    /// <summary>Takes a database out of the node; gives a sentence.</summary>
    /// <exception cref="CcrRefusedException">It stays.</exception>
    /// <exception cref="IOException">It could not be saved.</exception>
    public async Task<string> RemoveAsync(string name, DatabaseRemoval removal, CancellationToken cancel)
    {
        using SemaphoreLease turn = await _one.EnterAsync(cancel).ConfigureAwait(false);
        if (parts.Registry.All.FirstOrDefault(one => one.Name == name) is not { } known)
        {
            throw Refused(RefusalCode.NoSuchServer, NearestWord.Sentence(
                $"This node has no database {name}", name, [.. parts.Registry.All.Select(one => one.Name)],
                "'ccrctl databases' lists those that it has."));
        }

        if (removal == DatabaseRemoval.Gone)
        {
            if (databases.Find(name) is { Worker.Refused: null } server
                && await WhyNotSeenAsync(server, cancel).ConfigureAwait(false) is null)
            {
                // It answers, so its decisions are not lost.
                await _dependents.RequireNoneAsync(server, null, cancel).ConfigureAwait(false);
            }

            await ServeAsGoneAsync(known, cancel).ConfigureAwait(false);
        }
        else
        {
            await MustBeCleanAsync(name, cancel).ConfigureAwait(false);
        }

        Registration.Revoke(parts.Self, name); // the next branch of this process registers it again
        parts.Registry.Remove(name);
        await databases.RemoveAsync(name, parts.Registry.RaiseIncarnation(), cancel).ConfigureAwait(false);
        Registration.Revoke(parts.Self, name); // a registration in between has found the old entry
        return $"{name} is no longer registered at {parts.Self.Node}." + (parts.Options.Databases.ContainsKey(name)
            ? " It is also in the manager's configuration: remove it there too, or the next start adds it again."
            : "");
    }

    /// <summary>What the manager still waits for there is answered: what was committed is lost, and recorded.</summary>
    private async Task ServeAsGoneAsync(DatabaseDefinition known, CancellationToken cancel)
    {
        DatabaseServer gone = await databases.ServeAsync(
            known, new GoneDatabase(known.Kind), parts.Registry.RaiseIncarnation()).ConfigureAwait(false);
        await RegisteredAsync(gone, cancel).ConfigureAwait(false);
        long since = parts.NowMs;
        while (!gone.Worker.IsSettled)
        {
            if (parts.NowMs - since > DatabaseLimits.Patience.TotalMilliseconds)
            {
                throw Refused(RefusalCode.RetryLater,
                    $"{known.Name} is marked as gone, but the manager still has pending work for it: try again in a "
                    + "moment.");
            }

            await parts.Time.DelayAsync(DatabaseLimits.OrdersGapMs, cancel).ConfigureAwait(false);
        }
    }

    private async Task MustBeCleanAsync(string name, CancellationToken cancel)
    {
        if (databases.Find(name) is not { } server)
        {
            throw Refused(RefusalCode.RetryLater,
                $"{name} is not served (see the manager's log), so its prepared branches cannot be listed. "
                + UnreachableAdvice.For(name));
        }

        if (server.Worker.Refused is not null)
        {
            return; // it has another name here, and is looked after under that
        }

        if (await WhyNotSeenAsync(server, cancel).ConfigureAwait(false) is { } why)
        {
            if (server.IsIdle && await server.Known.IsDroppedAsync(cancel).ConfigureAwait(false))
            {
                return;
            }

            throw Refused(RefusalCode.RetryLater,
                $"The prepared branches at {name} cannot be listed now, and could not be finished after its removal: "
                + $"{Printable.Clause(why)}. "
                + UnreachableAdvice.For(name));
        }

        if (server.Worker.OwnAtLastScan > 0 || !server.IsIdle)
        {
            throw Refused(RefusalCode.WrongState,
                $"{server.Worker.OwnAtLastScan} branches of {parts.Self.Node} are prepared at {name}: see 'ccrctl "
                + $"orphans --database {ShellWord.Quoted(name)}', and remove it when they are finished.");
        }

        await _dependents.RequireNoneAsync(server, null, cancel).ConfigureAwait(false);
    }

    private static async Task<string?> WhyNotSeenAsync(DatabaseServer server, CancellationToken cancel) =>
        server.Worker.Unreachable ?? await server.Worker.ScanInTimeAsync(cancel).ConfigureAwait(false);

    /// <summary>Asked again before it is added: others may have been meanwhile.</summary>
    private void MayBeAdded(DatabaseDefinition asked, Check check)
    {
        if (databases.Find(asked.Name) is null && databases.All.Count >= DatabaseLimits.DatabasesMax)
        {
            throw Refused(RefusalCode.Limit,
                $"This node has {DatabaseLimits.DatabasesMax} databases, which is the limit: remove one with 'ccrctl "
                + "databases remove NAME'.");
        }

        if (databases.Conflict(asked.Name, check.Identity) is { } conflict)
        {
            throw Refused(RefusalCode.WrongState, conflict);
        }
    }

    private IDatabase OpenOrRefuse(DatabaseDefinition asked)
    {
        try
        {
            return databases.Open(asked);
        }
        catch (DriverException e)
        {
            throw Refused(RefusalCode.Resource, e.Message);
        }
    }

    /// <summary>What the database says of itself; where it cannot be reached, a note.</summary>
    private async Task<Check> CheckAsync(DatabaseDefinition asked, IDatabase database, CancellationToken cancel)
    {
        IReadOnlyList<RegistrationFinding> findings;
        string? identity;
        try
        {
            findings = await database.CheckAsync(parts.Options.BranchesExpected, cancel).ConfigureAwait(false);
            identity = await database.IdentityAsync(cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return e is System.Data.Common.DbException { SqlState: { } state } && IsDenied(state)
                ? throw Refused(RefusalCode.NotPermitted, WirePhrases.About(asked.Name) + database.Explain(e))
                : new Check(null, [
                    $"It cannot be reached now ({Printable.Clause(database.Explain(e))}): it will be checked and "
                    + "scanned when it is reachable."], database.Explain(e));
        }

        string blocking = string.Join(' ', findings.Where(one => one.Blocks).Select(one => one.Sentence));
        if (blocking.Length > 0)
        {
            throw Refused(RefusalCode.Resource, $"{asked.Name}: {blocking}");
        }

        return new Check(identity, [.. findings.Select(one => one.Sentence)]);
    }

    /// <summary>Another database under a known name: only when nothing of ours can be left at the old one.</summary>
    private async Task MayReplaceAsync(
        DatabaseDefinition asked, IDatabase database, Check check, CancellationToken cancel)
    {
        string? known = parts.Registry.IdentityOf(asked.Name);
        if (databases.Find(asked.Name) is not { } old || old.Worker.Refused is not null || old.Definition == asked
            || (check.Identity is not null && check.Identity == known))
        {
            return;
        }

        if (await WhyNotSeenAsync(old, cancel).ConfigureAwait(false) is { } why)
        {
            if (IsSuccessor(check.Identity, known))
            {
                return;
            }

            throw Refused(RefusalCode.RetryLater,
                $"{asked.Name} is registered with another connection, and its prepared branches cannot be listed now: "
                + $"{Printable.Clause(why)}. Register it again when the old database answers; if that one is gone for "
                + $"good: ccrctl databases remove {ShellWord.Quoted(asked.Name)} --gone");
        }

        if (old.Worker.OwnAtLastScan > 0 || !old.IsIdle)
        {
            throw Refused(RefusalCode.WrongState,
                $"{asked.Name} is registered with another connection, and {old.Worker.OwnAtLastScan} branches of "
                + $"{parts.Self.Node} are prepared there: see 'ccrctl orphans', and register it again when they are "
                + "finished.");
        }

        await _dependents.RequireNoneAsync(old, database, cancel).ConfigureAwait(false);
    }

    /// <summary>
    /// A standby that was promoted in the place of one that does not answer: it has what was prepared there. Only its
    /// port may differ; while both answer, that shows a copy.
    /// </summary>
    private static bool IsSuccessor(string? identity, string? known) =>
        ServerFacts.WithoutPort(identity) is { } kept && kept == ServerFacts.WithoutPort(known);

    private async Task RegisteredAsync(DatabaseServer server, CancellationToken cancel)
    {
        try
        {
            await server.Registered.WaitAsync(DatabaseLimits.Patience, parts.Time, cancel).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw Refused(RefusalCode.RetryLater,
                $"{server.Definition.Name} is saved, but the manager has not loaded it yet: try again.");
        }
    }

    private async Task CheckedForCopiesAsync(DatabaseServer server, CancellationToken cancel)
    {
        await databases.Guard.EnsureAsync(server.Definition.Name).WaitAsync(cancel).ConfigureAwait(false);
        if (databases.Guard.HasFoundCopy)
        {
            throw Refused(RefusalCode.StaleIdentity,
                $"The manager of {parts.Self.Node} has stopped, because its log is a copy: see its error message.");
        }
    }

    /// <summary>A definite no: wrong password (28), no such database (3D).</summary>
    private static bool IsDenied(string state) =>
        state.StartsWith("28", StringComparison.Ordinal) || state.StartsWith("3D", StringComparison.Ordinal);

    private static CcrRefusedException Refused(RefusalCode code, string text) => new(new Refusal(code, text));

    /// <summary>What was found before anything was changed.</summary>
    private sealed record Check(string? Identity, IReadOnlyList<string> Notes, string? Unreachable = null);
}
