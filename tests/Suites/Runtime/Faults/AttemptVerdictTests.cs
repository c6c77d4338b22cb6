using System.Transactions;
using Ccr.Client;
using Ccr.Messaging;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>What follows a failed attempt in RunAsync, FakeCcr, CcrRetry and the consumer.</summary>
[Trait("Category", "Integration")]
public sealed class AttemptVerdictTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    /// <summary>
    /// ShouldRetry can overrule "stop", and is not asked for "never". "budget" is three retries. "cancel" throws the
    /// cancellation instead of the error. CcrRetry has no ShouldRetry, and the consumer sees only the error.
    /// </summary>
    private const string Table = """
        error                 | circumstance | RunAsync | FakeCcr | CcrRetry | consumer
        own error             |              | stop     | stop    | never    | Failed
        unique violation      |              | stop     | stop    | never    | Failed
        serialization failure |              | retry    | retry   | never    | Conflict
        wrapped deadlock      |              | retry    | retry   | never    | Conflict
        lock timeout          |              | retry    | retry   | never    | Failed
        server shutdown       |              | retry    | retry   | never    | Interrupted
        shutdown and conflict |              | retry    | retry   | never    | Conflict
        marked timeout        |              | retry    | retry   | never    | Failed
        connect timeout       |              | retry    | retry   | never    | Interrupted
        too many sessions     |              | retry    | retry   | never    | Interrupted
        read-only server      |              | stop     | stop    | never    | Interrupted
        standby               |              | stop     | stop    | never    | Interrupted
        full pooler           |              | stop     | stop    | never    | Interrupted
        full pool             |              | stop     | stop    | never    | Interrupted
        full pool, conflict   |              | stop     | stop    | never    | Interrupted
        concurrency exception |              | stop     | stop    | never    | Conflict
        failed branch         |              | stop     | stop    | never    | Failed
        refused: deadlock     |              | retry    | retry   | retry    | Conflict
        refused: timeout      |              | retry    | retry   | retry    | Interrupted
        refused: resource     |              | stop     | stop    | never    | Failed
        rolled back: deadlock |              | retry    | retry   | never    | Conflict
        manager lost          |              | retry    | retry   | retry    | Interrupted
        completion unknown    |              | never    | never   | never    | Interrupted
        outcome unknown       |              | never    | never   | never    | Interrupted
        in doubt              |              | never    | never   | never    | Interrupted
        partial commit        |              | never    | never   | never    | Conflict
        commit with damage    |              | never    | never   | never    | EffectOutside
        stale state           |              | never    | never   | never    | Conflict
        effect outside        |              | never    | never   | never    | EffectOutside
        own error             | overload     | budget   | -       | never    | -
        refused: timeout      | overload     | budget   | -       | budget   | -
        refused: resource     | overload     | budget   | -       | never    | -
        refused: deadlock     | overload     | budget   | -       | budget   | -
        serialization failure | overload     | retry    | -       | never    | -
        full pool             | overload     | stop     | -       | never    | -
        outcome unknown       | overload     | never    | -       | never    | -
        failed branch         | had conflict | retry    | -       | never    | -
        own error             | had conflict | stop     | -       | never    | -
        own error             | cancelled    | never    | never   | never    | -
        refused: deadlock     | cancelled    | cancel   | never   | cancel   | -
        refused: deadlock     | last retry   | never    | never   | never    | -
        manager lost          | last retry   | never    | never   | never    | -
        refused: deadlock     | no time left | never    | never   | -        | -
        refused: deadlock     | timed out    | stop     | stop    | -        | -
        """;

    [Fact]
    public async Task Each_failure_gets_its_recorded_answer()
    {
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")]);
        string[][] rows = [.. Table.Split('\n').Skip(1).Select(row => row.Split('|', StringSplitOptions.TrimEntries))];

        string[][] answers = await Task.WhenAll(rows.Select(row => Task.Run(() => AnswerAsync(ccr, row))));

        string[] wrong = [.. answers.Where((one, i) => !one.SequenceEqual(rows[i])).Select(r => string.Join(" | ", r))];
        Assert.True(wrong.Length == 0, $"These answers differ from the table:\n{string.Join('\n', wrong)}");
    }

    private static async Task<string[]> AnswerAsync(CcrRuntime ccr, string[] row) =>
    [
        row[0], row[1],
        await new Trial(row[0], row[1]).RunAsync(ccr),
        row[3] == "-" ? "-" : await new Trial(row[0], row[1]).RunAsync(new FakeCcr()),
        row[4] == "-" ? "-" : await new Trial(row[0], row[1]).RetryAsync(ccr.Client),
        row[5] == "-" ? "-" : $"{AttemptErrors.EndOf(ErrorOf(row[0]), hasBegun: true)}",
    ];

    private static Exception ErrorOf(string name) => name switch
    {
        "own error" => new FormatException(),
        "unique violation" => Server("23505"),
        "serialization failure" => Server("40001"),
        "wrapped deadlock" => new InvalidOperationException("", Server("40P01")),
        "lock timeout" => Server("55P03"),
        "server shutdown" => Server("57P01"),
        "shutdown and conflict" => new AggregateException(Server("57P01"), Server("40001")),
        "marked timeout" => MarkedTimeout(isOfConnect: false),
        "connect timeout" => MarkedTimeout(isOfConnect: true),
        "too many sessions" => Server("53300"),
        "read-only server" => Server("25006"),
        "standby" => new StandbyException(""),
        "full pooler" => Server("08P01", "query_wait_timeout"),
        "full pool" => new PoolTimeoutException(""),
        "full pool, conflict" => new AggregateException(new PoolTimeoutException(""), Server("40001")),
        "concurrency exception" => new DbUpdateConcurrencyException(),
        "failed branch" => Server("25P02"),
        "refused: deadlock" => new CcrRefusedException(new(RefusalCode.Deadlock, "")),
        "refused: timeout" => new CcrRefusedException(new(RefusalCode.Timeout, "")),
        "refused: resource" => new CcrRefusedException(new(RefusalCode.Resource, "")),
        "rolled back: deadlock" => Deadlocked(),
        "manager lost" => new CcrManagerLostException(""),
        "completion unknown" => Server("40003"),
        "outcome unknown" => new CcrOutcomeUnknownException(default!, "", Server("57P01")),
        "in doubt" => new TransactionInDoubtException(),
        "partial commit" => Deadlocked(new Damage(default!, default!, DamageKind.Mix, DamageTaken.Committed, "")),
        "commit with damage" => new CcrDamageException("", []),
        "stale state" => new StaleStateException("", Server("40001")),
        "effect outside" => new CcrRefusedException(new(RefusalCode.EffectOutside, ""), Server("57P01")),
        _ => throw new ArgumentOutOfRangeException(nameof(name), name, null),
    };

    private static PostgresException Server(string state, string message = "") => new(message, "ERROR", "ERROR", state);

    private static CcrRolledBackException Deadlocked(params Damage[] damages) =>
        new(CcrOutcome.RolledBack(new(RefusalCode.Deadlock, ""), damages));

    private static NpgsqlException MarkedTimeout(bool isOfConnect)
    {
        NpgsqlException error = new("", new TimeoutException());
        TransientErrors.Mark(error);
        if (isOfConnect)
        {
            ConnectFailure.Mark(error);
        }

        return error;
    }

    /// <summary>Work that fails once more often than the budget allows, and then succeeds.</summary>
    private sealed class Trial(string error, string circumstance)
    {
        private const int Failures = RetryBudget.RetriesMax + 1;

        private readonly string _service = $"{Guid.NewGuid():N}";
        private int _attempts;
        private bool _wasAsked;

        public Task<string> RunAsync(ICcrRunner runner)
        {
            CcrRunOptions options = new() { ShouldRetry = ShouldRetry, RetryTimeout = Timeout.InfiniteTimeSpan };
            options = circumstance switch
            {
                "last retry" => options with { RetriesMax = 0 },
                "no time left" => options with { RetryTimeout = TimeSpan.Zero },
                "timed out" => options with { Timeout = TimeSpan.FromMilliseconds(200) },
                _ => options,
            };
            return AnswerAsync(caller => runner.RunAsync(
                cancel => WorkAsync(CcrAmbient.Action, caller, cancel), options, caller.Token));
        }

        public Task<string> RetryAsync(CcrClient client) => AnswerAsync(caller => CcrRetry.RunAsync(
            client, [], (action, cancel) => WorkAsync(action, caller, cancel),
            circumstance == "last retry" ? new() { RetriesMax = 0 } : null, caller.Token));

        private async Task<string> AnswerAsync(Func<CancellationTokenSource, Task> run)
        {
            using CancellationTokenSource caller = new();
            Exception? thrown = await Record.ExceptionAsync(() => run(caller));
            return _attempts switch
            {
                <= 1 => thrown is OperationCanceledException ? "cancel" : _wasAsked ? "stop" : "never",
                Failures => "budget",
                Failures + 1 when thrown is null => "retry",
                _ => $"{_attempts} attempts, {thrown?.Message}",
            };
        }

        private bool ShouldRetry(Exception thrown, bool isTransient)
        {
            _wasAsked = true;
            return isTransient;
        }

        private async Task WorkAsync(AtomicAction? action, CancellationTokenSource caller, CancellationToken cancel)
        {
            if (++_attempts > Failures)
            {
                return;
            }

            switch (circumstance)
            {
                case "overload":
                    RetryBudget.NoteOverload(action!, _service);
                    break;
                case "had conflict":
                    action!.HadConflict = true;
                    break;
                case "cancelled":
                    await caller.CancelAsync();
                    break;
                case "timed out":
                    await Task.Delay(Timeout.Infinite, cancel)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    break;
            }

            throw ErrorOf(error);
        }
    }
}
