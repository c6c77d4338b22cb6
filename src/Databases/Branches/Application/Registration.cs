using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// Makes a database known to a manager before its first branch there, so that the manager can recover it. A manager
/// takes the same registration any number of times, also from callers that come together.
/// </summary>
internal sealed class Registration(XaDatabase database, UsualDriver driver, string connection)
{
    private static readonly ConcurrentDictionary<(ManagerIdentity, string), Entry> Entries = [];

    private static readonly ConcurrentDictionary<string, bool> Deciding = new(StringComparer.Ordinal);

    private volatile Entry? _at;

    public string ConnectionString => connection;

    public CcrDatabase Definition => field ??= new(database.Name, driver.DecidingKind, connection);

    /// <summary>The manager has denied the right to register, and may not know the database.</summary>
    public bool IsLeftToOperator { get; private set; }

    /// <summary>It is repeated for each start of the manager, which may be of another version.</summary>
    public bool IsAt(ManagerIdentity? manager) => _at is { IsRevoked: false } at && at.Manager == manager;

    /// <summary>A manager is about to forget a database. False if this process has not registered it.</summary>
    public static bool Revoke(ManagerIdentity manager, string name) =>
        Entries.TryRemove((manager, name), out Entry? entry) && (entry.IsRevoked = true);

    /// <summary>True when this process has registered a database of this name that may decide.</summary>
    public static bool MayDecide(string name) => Deciding.ContainsKey(name);

    /// <exception cref="CcrRefusedException">The database cannot be used; the message says what to do.</exception>
    public Task EnsureAsync(CcrClient client, CancellationToken cancellation) =>
        IsAt(client.Manager) ? Task.CompletedTask : RegisterAsync(client, cancellation);

    /// <summary>A Server's session takes no registration, so it connects as a Client for a moment.</summary>
    public async Task EnsureAsync(BranchContext branch, CancellationToken cancellation)
    {
        if (IsAt(branch.Manager))
        {
            return;
        }

        CcrServerOptions server = branch.ServerOptions;
        CcrClient client = await CcrClient.ConnectAsync(
            server.ManagerSocket, new CcrClientOptions { Program = server.Program, Log = server.Log }, cancellation)
            .ConfigureAwait(false);
        await using (client.ConfigureAwait(false))
        {
            await RegisterAsync(client, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>When a branch has its connection: the database may have been forgotten meanwhile.</summary>
    public Task RenewAsync(AtomicAction? action, BranchContext? branch, CancellationToken cancellation) =>
        _at is not { IsRevoked: true } || action?.AtManager.Standalone is not null ? Task.CompletedTask
        : action is not null ? EnsureAsync(action.Client, cancellation)
        : branch is not null ? EnsureAsync(branch, cancellation)
        : Task.CompletedTask;

    private async Task RegisterAsync(CcrClient client, CancellationToken cancellation)
    {
        if (!database.IsTenant)
        {
            Deciding[database.Name] = true;
        }

        CcrDatabase asked = Definition;
        Entry? entry = client.Manager is { } before ? EntryAt(before) : null;
        string? doubts = null;
        while (doubts is null)
        {
            try
            {
                doubts = await client.RegisterDatabaseAsync(asked, cancellation).ConfigureAwait(false);
            }
            catch (CcrRefusedException e) when (asked.Driver.Length == 0 && Says(e, WirePhrases.NoDriver))
            {
                asked = asked with { Driver = driver.Provider }; // an embedded manager finds the program's
            }
            catch (CcrRefusedException e) when (IsDenied(e.Refusal))
            {
                IsLeftToOperator = true;
                doubts = $"It can take part only if the node's operator has registered it. {e.Message}";
                database.Decider.GiveUp("The program may not register it, so the manager may lack permissions on the "
                    + "decision table.");
            }
            catch (CcrRefusedException)
            {
                database.Sessions.HasFailedToPrepare = !database.IsOnePhase;
                throw;
            }
        }

        _at = client.Manager is not { } now ? null : now == entry?.Manager ? entry : EntryAt(now);
        if (doubts.Length > 0)
        {
            client.Log($"{database.Name}: {doubts}");
        }
    }

    private Entry EntryAt(ManagerIdentity manager) => Entries.GetOrAdd((manager, database.Name), key => new(key.Item1));

    /// <summary>A manager marks this case by its words alone (docs/internals/WIRE.md).</summary>
    private static bool Says(CcrRefusedException refused, string words) =>
        refused.Message.Contains(words, StringComparison.Ordinal);

    /// <summary>The manager denies the right to register; a denial by the database begins with its name.</summary>
    private bool IsDenied(Refusal refusal) => refusal.Code == RefusalCode.NotPermitted
        && !refusal.Text.StartsWith(WirePhrases.About(database.Name), StringComparison.Ordinal);

    /// <summary>All objects for one database at one manager share it.</summary>
    private sealed class Entry(ManagerIdentity manager)
    {
        private volatile bool _isRevoked;

        public ManagerIdentity Manager => manager;

        public bool IsRevoked { get => _isRevoked; set => _isRevoked = value; }
    }
}
