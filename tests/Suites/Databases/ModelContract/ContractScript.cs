using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;
using Ccr.Resources.Xa;
using Ccr.TestSupport;

namespace Ccr.ModelContract.Tests;

/// <summary>
/// Runs lines of the form "SESSION: STEP => RESULT". A step is SQL, "until SQL", "resume", "cancel" or "close". A
/// result is rows, an error code, "lost" or "waits". Without one, the step must only succeed. A variable such as $x
/// takes the first result that it is compared with. The session "clone" is on the clone. The session "pooled" has a
/// pool, which the step "clear" clears.
/// </summary>
internal sealed partial class ContractScript(IContractServer server) : IAsyncDisposable
{
    private static readonly TimeSpan Waits = TimeSpan.FromMilliseconds(300);

    private readonly Dictionary<string, DbDataSource> _sources = [];
    private readonly Dictionary<string, DbConnection> _connections = [];
    private readonly Dictionary<string, (DbCommand Command, Task<string> Result)> _last = [];
    private readonly Dictionary<string, string> _variables = [];

    public async Task RunAsync(string script)
    {
        foreach (string line in script.Split('\n', StringSplitOptions.TrimEntries).Where(one => one is [not '#', ..]))
        {
            string[] parts = Variable().Replace(line, one => _variables.GetValueOrDefault(one.Value, one.Value))
                .Split(" => ");
            (string session, string step) = (parts[0].Split(": ")[0], parts[0].Split(": ", 2)[1]);
            string? expected = parts.ElementAtOrDefault(1);
            string result = await StepAsync(session, step, expected);
            Assert.True(
                expected switch
                {
                    null => result is not ("lost" or ['!', ..]),
                    ['$', ..] => result is not ("lost" or ['!', ..]) && _variables.TryAdd(expected, result),
                    ['n', 'o', 't', ' ', .. string other] => result != other && result is not ("lost" or ['!', ..]),
                    _ => result == expected,
                },
                $"'{line}' gives {result}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_connections.Values.Select(one => one.DisposeAsync().AsTask()));
        await Task.WhenAll(_sources.Values.Select(one => one.DisposeAsync().AsTask()));
    }

    [GeneratedRegex(@"\$[a-z]+")]
    private static partial Regex Variable();

    private static async Task<string> ResultOfAsync(DbCommand command)
    {
        try
        {
            List<string> rows = [];
            await using DbDataReader reader = await command.ExecuteReaderAsync();
            do
            {
                while (await reader.ReadAsync())
                {
                    rows.Add(string.Join(',', Enumerable.Range(0, reader.FieldCount).Select(i => TextOf(reader[i]))));
                }
            }
            while (await reader.NextResultAsync());
            return rows.Count == 0 ? "none" : string.Join(" | ", rows);
        }
        catch (Exception e) when (e is DbException or OperationCanceledException)
        {
            DbException error = e as DbException ?? (DbException)e.InnerException!;
            return command.Connection!.State != System.Data.ConnectionState.Open ? "lost"
                : DriverTraits.NumberOf(error) is not 0 and int number ? $"!{number}"
                : $"!{error.SqlState}";
        }
    }

    private static string TextOf(object value) => value switch
    {
        DBNull => "null",
        bool flag => flag ? "t" : "f",
        DateTime time => $"{time.Ticks}",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    private async Task<string> StepAsync(string session, string step, string? expected)
    {
        switch (step.Split(' ', 2))
        {
            case [string what] when session == "server":
                await server.DoAsync(what);
                return "";
            case ["close"] when _connections.Remove(session, out DbConnection? closed):
                await closed.DisposeAsync();
                return "";
            case ["clear"]:
                DriverInternals.Clear(_sources[session]);
                return "";
            case ["cancel"]:
                _last[session].Command.Cancel();
                return "";
            case ["resume"]:
                return await _last[session].Result.WaitAsync(Wait.Token());
            case ["until", string sql]:
                await Until.TrueAsync(async () => await StepAsync(session, sql, null) == expected, step);
                return expected!;
        }

        DbCommand command = (await ConnectionOfAsync(session)).CreateCommand();
        command.CommandText = step;
        Task<string> result = (_last[session] = (command, ResultOfAsync(command))).Result;
        await ((Task)result.WaitAsync(expected == "waits" ? Waits : Timeout.InfiniteTimeSpan))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return result.IsCompleted ? await result : "waits";
    }

    private async Task<DbConnection> ConnectionOfAsync(string session)
    {
        DbDataSource source = _sources.GetValueOrDefault(session)
            ?? (_sources[session] = server.Source(pools: session == "pooled", isClone: session == "clone"));
        return _connections.GetValueOrDefault(session) ?? (_connections[session] = await source.OpenConnectionAsync());
    }
}
