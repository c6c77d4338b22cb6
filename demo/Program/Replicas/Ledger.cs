using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Npgsql;

namespace Ccr.Demo;

/// <summary>What a customer was told about an order.</summary>
internal enum Told
{
    Confirmed,
    RolledBack,

    /// <summary>No answer came, or one that does not say.</summary>
    Unknown,
}

/// <summary>Customers who keep ordering, and write down each answer.</summary>
internal sealed class Ledger(Site site)
{
    internal const int Customers = 6;

    /// <summary>Between two orders. It leaves processor time for the replicas that start.</summary>
    private const int PauseMs = 50;

    private readonly ConcurrentDictionary<Guid, Told> _orders = [];
    private readonly int[] _confirmed = new int[Customers];
    private volatile bool _isClosed;
    private Task _ordering = Task.CompletedTask;

    /// <summary>The latest answer that was no confirmation.</summary>
    internal string LastError { get; private set; } = "none";

    internal int Count(Told told) => _orders.Values.Count(one => one == told);

    internal void Open() => _ordering = Task.WhenAll(Enumerable.Range(1, Customers).Select(OrderAsync));

    /// <summary>Waits until each customer has so many more confirmations.</summary>
    internal async Task ServedAsync(int more, CancellationToken cancellation)
    {
        int[] before = [.. _confirmed];
        try
        {
            await Site.UntilAsync(
                () => Task.FromResult(_confirmed.Zip(before).All(one => one.First >= one.Second + more)),
                "all customers were served", cancellation).ConfigureAwait(false);
        }
        catch (DemoFailedException failed)
        {
            throw new DemoFailedException($"{failed.Message} The last error: {LastError}", failed);
        }
    }

    /// <summary>Returns when the last answer has come.</summary>
    internal Task CloseAsync()
    {
        _isClosed = true;
        return _ordering;
    }

    /// <summary>Compares all three databases with the ledger, and returns what is wrong.</summary>
    internal async Task<List<string>> CheckAsync(CancellationToken cancellation)
    {
        List<string> findings = [];
        List<Guid> entries = [];
        foreach (string database in Site.Databases)
        {
            entries.AddRange(await RowsAsync<Guid>(database, "SELECT id FROM entries", cancellation)
                .ConfigureAwait(false));
            findings.AddRange(await RowsAsync<string>(
                database,
                $"SELECT 'the total of customer ' || customer || ' in {database} is not the number of its entries' "
                + "FROM totals t WHERE orders <> (SELECT count(*) FROM entries WHERE customer = t.customer)",
                cancellation).ConfigureAwait(false));
        }

        Dictionary<Guid, int> found = entries.CountBy(id => id).ToDictionary();
        int all = Site.Databases.Count;
        foreach ((Guid id, Told told) in _orders)
        {
            int count = found.GetValueOrDefault(id);
            if (!((count == all && told != Told.RolledBack) || (count == 0 && told != Told.Confirmed)))
            {
                findings.Add($"order {id} ({told}) is in {count} of {all} databases");
            }
        }

        return findings;
    }

    private async Task OrderAsync(int customer)
    {
        while (!_isClosed)
        {
            Guid id = Guid.NewGuid();
            if ((_orders[id] = await SendAsync(id, customer).ConfigureAwait(false)) == Told.Confirmed)
            {
                Interlocked.Increment(ref _confirmed[customer - 1]);
            }

            await Task.Delay(Random.Shared.Next(2 * PauseMs)).ConfigureAwait(false);
        }
    }

    private async Task<Told> SendAsync(Guid id, int customer)
    {
        try
        {
            using HttpResponseMessage answer = await site.Http
                .PostAsync(new Uri($"orders/{id}/{customer}", UriKind.Relative), null).ConfigureAwait(false);
            if (answer.StatusCode == HttpStatusCode.OK)
            {
                return Told.Confirmed;
            }

            LastError = $"{answer.StatusCode}: {await answer.Content.ReadAsStringAsync().ConfigureAwait(false)}";
            return answer.StatusCode == HttpStatusCode.Conflict ? Told.RolledBack : Told.Unknown;
        }
        catch (Exception e)
            when (e is HttpRequestException or SocketException or OperationCanceledException or ObjectDisposedException)
        {
            LastError = e.Message;
            return Told.Unknown;
        }
    }

    private async Task<List<T>> RowsAsync<T>(string database, string query, CancellationToken cancellation)
    {
        using NpgsqlConnection connection = new(site.ConnectionTo(database));
        await connection.OpenAsync(cancellation).ConfigureAwait(false);
        using NpgsqlCommand command = new(query, connection);
        using NpgsqlDataReader reader = await command.ExecuteReaderAsync(cancellation).ConfigureAwait(false);
        List<T> rows = [];
        while (await reader.ReadAsync(cancellation).ConfigureAwait(false))
        {
            rows.Add((T)reader.GetValue(0));
        }

        return rows;
    }
}
