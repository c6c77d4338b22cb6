using Ccr.Client;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>The manual's table of retried errors, the program's own choice, and passwords that expire.</summary>
public sealed class RetryChoiceTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    private int _attempts;

    [Fact]
    public void The_manual_shows_the_table_of_errors()
    {
        string page = ManualPage.Read("docs/dotnet/databases.md");
        foreach ((string engine, ErrorKind kind, string[] codes) in DatabaseErrors.Table)
        {
            string meaning = kind switch
            {
                ErrorKind.Conflict => "Conflict | yes",
                ErrorKind.Unavailable => "Lost connection or outage | yes",
                ErrorKind.Permanent => "Limit | no",
                _ => "Unknown outcome | never",
            };
            Assert.Contains($"| {engine} | {string.Join(", ", codes)} | {meaning} |", page);
        }
    }

    [Fact]
    public async Task A_predicate_narrows_and_widens_the_choice()
    {
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")]);
        List<bool> offered = [];

        await Assert.ThrowsAsync<PostgresException>(() => RunAsync("55P03", retries: false));
        await Assert.ThrowsAsync<PostgresException>(() => RunAsync("23505", retries: true));

        Assert.Equal([true, false, false], offered);
        Assert.Equal(1 + 3, _attempts);

        Task RunAsync(string state, bool retries) => ccr.RunAsync(
            _ => ExecuteAsync(ccr.Open("orders"), $"DO $$ BEGIN RAISE SQLSTATE '{state}'; END $$ -- {++_attempts}"),
            new()
            {
                RetriesMax = 2,
                ShouldRetry = (_, isTransient) =>
                {
                    offered.Add(isTransient);
                    return retries;
                },
            });
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("unknown")]
    [InlineData("commit")]
    [InlineData("cancel")]
    public async Task No_predicate_repeats_what_may_have_committed_or_was_cancelled(string end)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb: end == "unknown");
        await using CcrRuntime ccr = await StartAsync([orders]);
        using CancellationTokenSource caller = new();

        await Assert.ThrowsAnyAsync<Exception>(() => ccr.RunAsync(
            async cancel =>
            {
                await InsertAsync(await ccr.OpenAsync("orders", cancel), ++_attempts);
                _ = end == "unknown" ? orders.Gate.LoseAnswerAsync("ONE PHASE") : null;
                await (end == "cancel" ? caller.CancelAsync() : Task.CompletedTask);
                await ExecuteAsync(ccr.Open("orders").Inner, end == "commit" ? "COMMIT" : "SELECT 1");
            },
            new() { ShouldRetry = (_, _) => true }, caller.Token));

        Assert.Equal(1, _attempts);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task MariaDB_and_its_recovery_take_the_password_from_a_provider()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        string user = $"u{stock.Own}";
        await stock.AskAsync($"CREATE USER {user} IDENTIFIED BY 'token'; GRANT ALL ON *.* TO {user}");
        await using CcrRuntime ccr = await StartAsync([orders], setup => setup.AddMySql(
            "stock", $"{(stock with { User = user }).Text};AllowPublicKeyRetrieval=true",
            source => source.UsePeriodicPasswordProvider(
                (_, _) => new ValueTask<string>("token"), TimeSpan.FromHours(1), TimeSpan.FromSeconds(1))));
        await WarmUpAsync(ccr, orders, stock);
        Task lost = stock.Gate.SwallowAsync(stock.SecondPhase);

        Task sale = SellAsync(ccr, isAssisted: false, 1, [orders, stock]);
        await lost;
        stock.Gate.Open();
        stock.Gate.Disconnect();
        await sale;

        await RecoveredAsync(stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }
}
