using System.Collections.Concurrent;
using System.Data.Common;
using System.Globalization;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;
using MySqlConnector;
using Npgsql;

namespace Ccr.InternalsApp.DatabaseAttack;

/// <summary>Runs the actions: each raises the counter of its own row in every database, and in its file.</summary>
internal sealed partial class Application : IAsyncDisposable
{
    private readonly CcrFiles _files = new();
    private readonly ConcurrentDictionary<int, Script> _scripts = new();
    private readonly List<XaDatabase> _databases = [];
    private CcrClient _client = null!;
    private string? _fileServer;

    /// <summary>
    /// Connects, and registers the databases: NAME|KIND|CONNECTION, or files|SERVER. "decides" behind them: the last
    /// one decides for the others.
    /// </summary>
    internal static async Task<Application> StartAsync(string socket, IEnumerable<string> resources)
    {
        Application application = new() { _client = await CcrClient.ConnectAsync(socket) };
        XaDatabase? decider = null;
        bool decides = resources.Last() == "decides";
        foreach (string[] parts in resources.Where(r => r != "decides").Reverse().Select(r => r.Split('|', 3)))
        {
            if (parts[0] == "files")
            {
                application._fileServer = parts[1];
                continue;
            }

            bool isMaria = parts[1] == "mysql";
            await application._client.RegisterDatabaseAsync(new CcrDatabase(parts[0], parts[1], parts[2]));
            DbDataSource source = isMaria
                ? MySqlConnectorFactory.Instance.CreateDataSource(parts[2])
                : NpgsqlDataSource.Create(parts[2] + "Enlist=false;Application Name=attacked;Timeout=5");
            XaDatabase database = new(
                parts[0], source, isMaria ? MySqlDialect.Instance : PostgreSqlDialect.Instance)
            {
                DecidedBy = decider,
            };
            decider ??= decides ? database : null;
            application._stock.Insert(0, parts[2] + "Enlist=true;Application Name=stock;Timeout=5");
            application._databases.Insert(0, database);
        }

        return application;
    }

    /// <summary>Goes on with the action of that row.</summary>
    internal void Go(int row) => _scripts[row].Go();

    /// <summary>Runs one action, and says how it ended.</summary>
    internal async Task RunAsync(int row, string step, int limitMs)
    {
        Script script = _scripts[row] = new Script(step);
        await ProveAsync();
        string told = await ToldAsync(async () =>
        {
            TimeSpan? limit = limitMs == 0 ? null : TimeSpan.FromMilliseconds(limitMs);
            await using AtomicAction action = await _client.OpenAsync(limit);
            await WorkAsync(action, row, (inner, place) => new ScriptedBranch(inner, script, place, _databases.Count)
            {
                Decides = _databases[0].DecidedBy == _databases[place],
            });
            await script.AtAsync("worked");
            return await action.TransCloseAsync();
        });
        await script.AtAsync("done-sent");
        Words.Say($"told {row} {told}");
    }

    /// <summary>Prepares many actions and leaves all in doubt; every fifth one undecided.</summary>
    internal async Task HoldAsync(int count, int workers)
    {
        int next = 0, branches = 0;
        TaskCompletionSource all = new();
        void Held()
        {
            if (Interlocked.Increment(ref branches) == count * _databases.Count)
            {
                all.TrySetResult();
            }
        }

        await Task.WhenAll(Enumerable.Range(0, workers).Select(_ => Task.Run(async () =>
        {
            for (int row = Interlocked.Increment(ref next); row <= count; row = Interlocked.Increment(ref next))
            {
                AtomicAction action = await _client.OpenAsync(TimeSpan.FromMinutes(30));
                bool asks = row % 5 != 0;
                TaskCompletionSource held = new(TaskCreationOptions.RunContinuationsAsynchronously);
                int left = _databases.Count;
                await WorkAsync(action, row, (inner, _) => new HeldBranch(inner, asks, () =>
                {
                    Held();
                    if (Interlocked.Decrement(ref left) == 0)
                    {
                        held.TrySetResult();
                    }
                }));
                await await Task.WhenAny(action.TransCloseAsync(), held.Task);
            }
        })));
        await all.Task;
        Words.Say($"held {count}");
    }

    /// <summary>
    /// Some workers, each with one action after the other, which moves from a counter of one database to one of the
    /// other and notes itself in both; what each was told is said. Half of them are told when it is decided. Where a
    /// database decides, every second worker has stock drivers in scopes.
    /// </summary>
    internal async Task LoadAsync(int first, int workers, int rows)
    {
        await ProveAsync();
        _assisted ??= new CcrTransactions(_client, _databases);
        await Task.WhenAll(Enumerable.Range(0, workers).Select(worker => Task.Run(async () =>
        {
            Random random = new(first + worker);
            bool isScope = worker % 2 == 1 && _databases[0].DecidedBy is not null;
            for (int id = first + worker; ; id += workers)
            {
                Words.Say($"open {id}");
                int row = random.Next(1, rows + 1), other = random.Next(1, rows + 1), amount = random.Next(1, 10);
                string[] work =
                [
                    Number($"UPDATE t SET v = v - {amount} WHERE id = {row}; INSERT INTO ops VALUES ({id})"),
                    Number($"UPDATE t SET v = v + {amount} WHERE id = {other}; INSERT INTO ops VALUES ({id})"),
                ];
                CloseAnswer answer = random.Next(2) == 0 ? CloseAnswer.Decided : CloseAnswer.Done;
                string told = await ToldAsync(() => isScope ? MoveInScopeAsync(work) : MoveAsync(work, answer));
                Words.Say($"told {id} {told}");
            }
        })));
    }

    public async ValueTask DisposeAsync()
    {
        await (_assisted?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _files.DisposeAsync();
        await _client.DisposeAsync();
    }

    /// <summary>
    /// A database that decides may do so when an action of the manager's has shown that it knows all.
    /// </summary>
    private async Task ProveAsync()
    {
        if (_databases[0].DecidedBy is { } decides)
        {
            while (decides.Decider.Id == 0)
            {
                await decides.Decider.Opened;
            }

            await ToldAsync(async () =>
            {
                await using AtomicAction action = await _client.OpenAsync();
                await WorkAsync(action, 0, static (inner, _) => inner);
                return await action.TransCloseAsync();
            });
        }
    }

    private async Task<CcrOutcome?> MoveAsync(string[] work, CloseAnswer answer)
    {
        await using AtomicAction action = await _client.OpenAsync();
        for (int i = 0; i < _databases.Count; i++)
        {
            await ExecuteAsync(await action.OpenAsync(_databases[i]), work[i]);
        }

        return await action.TransCloseAsync(answer);
    }

    /// <summary>How it ended; null stands for committed.</summary>
    private static async Task<string> ToldAsync(Func<Task<CcrOutcome?>> run)
    {
        try
        {
            if (await run() is not { } outcome)
            {
                return "committed";
            }

            string damages = string.Join("; ", outcome.Damages.Select(d => $"{d.Kind} {d.Text}"));
            return outcome.IsCommitted
                ? $"committed {damages}"
                : $"rolledback {damages} {outcome.Refusal!.Text}";
        }
        catch (CcrOutcomeUnknownException unknown)
        {
            return $"unknown {unknown.Message}";
        }
        catch (TransactionInDoubtException unknown)
        {
            return $"unknown {unknown.Message}";
        }
        catch (Exception failed) when (failed is TransactionException or CcrRefusedException
            or CcrManagerLostException or DbException or InvalidOperationException or IOException)
        {
            return $"rolledback {failed.GetType().Name}: {failed.Message}"; // before TransClose
        }
    }

    private static string Number(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static async Task ExecuteAsync(DbConnection connection, string text)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = text;
        await command.ExecuteNonQueryAsync();
    }

    private async Task WorkAsync(AtomicAction action, int row, Func<XaBranch, int, IApplicationBranch> wrap)
    {
        if (_fileServer is { } server)
        {
            await action.TransOpenSubAsync(server);
            await _files.ReplaceTextAsync(action, server, Number($"r{row}"), "1");
        }

        for (int i = 0; i < _databases.Count; i++)
        {
            BranchId id = action.NewBranch();
            XaBranch branch = await XaBranch.BeginAsync(
                _databases[i], XaBranch.NameOf(action, id, _databases[i].DecidedBy), XaOpenOptions.Default,
                CancellationToken.None);
            action.Add(wrap(branch, i));
            await ExecuteAsync(branch.Connection, Number($"UPDATE t SET v = v + 1 WHERE id = {row}"));
        }
    }
}
