using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Forgets a dropped database that the program has registered at run time, such as a tenant's.</summary>
internal sealed class DroppedDatabases(DatabaseSet databases, WorkerParts parts)
{
    private readonly HashSet<string> _ofProcess = new(StringComparer.Ordinal);
    private volatile string? _forgetting;

    /// <summary>False if a registration has to wait for <see cref="DatabaseSet.Changing"/>.</summary>
    public bool MayKeep(string name) => _forgetting != name;

    public Task ForgetAllAsync(CancellationToken cancel) => Parallel.ForEachAsync(
        databases.All, CancellationToken.None,
        async (one, _) => await TryForgetAsync(one, cancel).ConfigureAwait(false));

    /// <summary>
    /// Forgets a database if its server confirms that it was dropped, and no branch in another database needs its
    /// decisions. PostgreSQL drops no database that has a prepared branch.
    /// </summary>
    public async Task<bool> TryForgetAsync(DatabaseServer server, CancellationToken cancel)
    {
        string name = server.Definition.Name;
        using Deadline deadline = new(DatabaseLimits.ConnectTimeout, parts.Time, cancel);
        try
        {
            if (!parts.Options.AreOfProgram || parts.Options.Databases.ContainsKey(name) || databases.IsOfOtherNode
                || !await IsMissingAsync(server, deadline.Token).ConfigureAwait(false))
            {
                return false;
            }

            await databases.Changing.WaitAsync(deadline.Token).ConfigureAwait(false);
            try
            {
                return databases.Find(name) is not { } now
                    || (now == server && await ForgetAsync(server, deadline.Token).ConfigureAwait(false));
            }
            finally
            {
                _forgetting = null;
                databases.Changing.Release();
            }
        }
        catch (Exception e) when (e is CcrRefusedException or OperationCanceledException || XaDialect.IsOfDriver(e))
        {
            return false; // the database stays registered, and is reported as unreachable
        }
    }

    /// <summary>
    /// Removes the registration. If the database is created again, its next branch registers it after this call has
    /// ended.
    /// </summary>
    private async Task<bool> ForgetAsync(DatabaseServer server, CancellationToken cancel)
    {
        string name = _forgetting = server.Definition.Name;
        if (Registration.Revoke(parts.Self, name) || parts.Options.IsTenant(name))
        {
            _ofProcess.Add(name);
        }

        // Another process would not learn that its registration has ended.
        if (!_ofProcess.Contains(name) || !server.IsIdle || !await IsMissingAsync(server, cancel).ConfigureAwait(false))
        {
            return false;
        }

        await new Dependents(databases, parts).RequireNoneAsync(server, null, cancel).ConfigureAwait(false);
        parts.Registry.Remove(name);
        await databases.RemoveAsync(name, parts.Registry.RaiseIncarnation(), CancellationToken.None)
            .ConfigureAwait(false);
        DatabasesLog.TakenOut(parts.Logger, $"{name} was dropped, and is no longer registered at {parts.Self.Node}.");
        return true;
    }

    /// <summary>True if the registered database was dropped, and no other database has its name.</summary>
    private async Task<bool> IsMissingAsync(DatabaseServer server, CancellationToken cancel)
    {
        try
        {
            await server.Database.ScanAsync(cancel).ConfigureAwait(false);
            return false;
        }
        catch (Exception e) when (parts.Options.Kinds.Find(server.Definition.Kind)?.Store?.IsMissing(e) == true)
        {
            return await server.Known.IsDroppedAsync(cancel).ConfigureAwait(false);
        }
    }
}
