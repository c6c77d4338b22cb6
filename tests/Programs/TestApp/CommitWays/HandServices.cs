using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Npgsql;

namespace Ccr.TestApp.CommitWays;

/// <summary>
/// The ways "hand-call" and "hand-service" write the records that Ccr writes, with the four flushes of ADR 44. They
/// handle no failure, and cannot recover.
/// </summary>
internal static class HandServices
{
    private const string Begin = "begin", Prepare = "prepare", Commit = "commit";

    /// <summary>Adds the service's handler, and the address at which the caller learns the port of the link.</summary>
    public static async Task ServeAsync(WebApplication app, NpgsqlDataSource stock)
    {
        HandLog log = await HandLog.StartAsync(stock);
        ConcurrentDictionary<string, NpgsqlConnection> branches = [];
        app.MapPost("/{row:int}/{id}", async (int row, string id) => { branches[id] = await UpdateAsync(stock, row); });
        app.MapPost("/locked/{row:int}/{id}", async (int row, string id) =>
        {
            branches[id] = await UpdateAsync(stock, row, locks: true);
        });
        app.MapGet("/link", () =>
        {
            TcpListener listener = new(IPAddress.Loopback, 0);
            listener.Start();
            _ = ServeLinkAsync(listener);
            return ((IPEndPoint)listener.LocalEndpoint).Port;
        });

        async Task ServeLinkAsync(TcpListener listener)
        {
            using HandLink link = new(await listener.AcceptSocketAsync());
            listener.Dispose();
            await link.ReadAsync(ObeyAsync);
        }

        async Task ObeyAsync(string order, string id)
        {
            if (order == Prepare)
            {
                await ByHand.ExecuteAsync(branches[id], $"PREPARE TRANSACTION '{id}'");
                await log.WriteAsync();
            }
            else if (order == Commit && branches.TryRemove(id, out NpgsqlConnection? branch))
            {
                await ByHand.ExecuteAsync(branch, $"COMMIT PREPARED '{id}'");
                await branch.DisposeAsync();
            }
        }
    }

    /// <summary>Connects to the service, and returns the caller's transaction for a row and a path.</summary>
    public static async Task<Func<int, string, Task>> ConnectAsync(
        HttpClient http, Uri address, NpgsqlDataSource orders)
    {
        HandLog log = await HandLog.StartAsync(orders);
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, await http.GetFromJsonAsync<int>(new Uri(address, "link")));
        HandLink link = new(socket);
        _ = link.ReadAsync();
        return async (row, path) =>
        {
            string id = Guid.NewGuid().ToString("N");
            await using NpgsqlConnection own = await UpdateAsync(orders, row);
            await link.AskAsync(Begin, id);
            await Services.PostAsync(http, new Uri(address, $"{path}/{id}"));
            await Task.WhenAll(ByHand.ExecuteAsync(own, $"PREPARE TRANSACTION '{id}'"), link.AskAsync(Prepare, id));
            await log.WriteAsync();
            await Task.WhenAll(ByHand.ExecuteAsync(own, $"COMMIT PREPARED '{id}'"), link.AskAsync(Commit, id));
        };
    }

    /// <summary>Returns the connection, with its transaction still open.</summary>
    private static async Task<NpgsqlConnection> UpdateAsync(NpgsqlDataSource database, int row, bool locks = false)
    {
        NpgsqlConnection connection = await database.OpenConnectionAsync();
        await connection.BeginTransactionAsync();
        await (locks ? Work.LockAndUpdateAsync(connection, row) : Work.UpdateAsync(connection, row));
        return connection;
    }
}
