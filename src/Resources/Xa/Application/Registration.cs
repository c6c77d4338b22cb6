using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// Makes a database known to a manager before its first branch there, so that the manager can recover it. A manager
/// takes the same registration any number of times, also from callers that come together.
/// </summary>
/// <param name="database">What the manager is told.</param>
/// <param name="driver">"TYPE, ASSEMBLY", for an embedded manager that was given no driver.</param>
internal sealed class Registration(CcrDatabase database, string driver)
{
    private volatile ManagerIdentity? _at;

    public CcrDatabase Database => database;

    /// <summary>A registration is durable: it lasts as long as the manager's log.</summary>
    public bool IsAt(ManagerIdentity? manager) => _at is { } at && at.Log == manager?.Log;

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

    private async Task RegisterAsync(CcrClient client, CancellationToken cancellation)
    {
        string doubts;
        try
        {
            doubts = await client.RegisterDatabaseAsync(database, cancellation).ConfigureAwait(false);
        }
        catch (CcrRefusedException e) when (e.Message.Contains("no driver of its own", StringComparison.Ordinal))
        {
            doubts = await client.RegisterDatabaseAsync(database with { Driver = driver }, cancellation)
                .ConfigureAwait(false);
        }
        catch (CcrRefusedException e) when (IsLeftToOperator(e.Refusal))
        {
            doubts = $"It can take part only if the node's operator has registered it. {e.Message}";
        }

        _at = client.Manager;
        if (doubts.Length > 0)
        {
            client.Log($"{database.Name}: {doubts}");
        }
    }

    /// <summary>The manager denies the right to register; a denial by the database begins with its name.</summary>
    private bool IsLeftToOperator(Refusal refusal) => refusal.Code == RefusalCode.NotPermitted
        && !refusal.Text.StartsWith($"{database.Name}: ", StringComparison.Ordinal);
}
