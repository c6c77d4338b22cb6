using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>Work that has begun at the response finishes in the transaction, and later work waits for it.</summary>
[Trait("Category", "Integration")]
public sealed class LateWorkTests(Chain chain, ITestOutputHelper output) : ChainTest(chain, output)
{
    private const string Leave = "SET ccr_transaction = ''";

    /// <summary>How long a program takes for its next step, and how long an early answer would take.</summary>
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);

    [Theory]
    [InlineData(200, true, "begun later other")]
    [InlineData(200, false, "")]
    [InlineData(409, true, "")]
    public async Task A_BEGIN_that_ends_after_the_response_is_in_the_transaction(int status, bool commits, string rows)
    {
        using RawDriver driver = await OpenAsync(Billing), other = await OpenAsync(Billing);
        Task<string>? finishing = null;
        Billing.Handler = async (work, http) =>
        {
            await QueryAsync(other, JoinOf(work.Token));
            await QueryAsync(driver, JoinOf(work.Token), "BEGIN", Insert("begun"));
            finishing = FinishAsync();
            http.Response.StatusCode = status;
        };

        Ending ending = await OrderAsync(Shop, async work =>
        {
            Assert.Equal(status, (await work.SendAsync("POST", "billing/")).Status);
            GiveUpUnless(commits);
        });

        Assert.Equal("C:COMMIT Z:I C:INSERT 0 1 Z:I", await finishing!);
        Assert.Equal((commits ? "committed" : "failed", rows), (ending.State, await Billing.RowsAsync()));

        async Task<string> FinishAsync()
        {
            await Task.Delay(Moment);
            await other.WriteAsync(Query(Insert("other")));
            await Task.Delay(Moment);
            return $"{await QueryAsync(driver, Insert("later"), "COMMIT")} {await other.SendAsync([])}";
        }
    }

    [Fact]
    public async Task A_statement_and_a_call_that_run_at_the_commit_finish_first()
    {
        using RawDriver driver = await OpenAsync(Shop);
        Task<string>? call = null;
        Billing.Handler = async (work, http) =>
        {
            await Task.Delay(Moment);
            await App.InsertAsync(work, http);
        };

        Ending ending = await Shop.RunAsync(async work =>
        {
            await QueryAsync(driver, JoinOf(work.Token));
            call = work.CallAsync("billing/charge");
            await Until.TrueAsync(() => !Billing.Requests.IsEmpty, "the call runs");
            await driver.WriteAsync([.. Query("SELECT pg_sleep(0.1)"), .. Query(Insert("order"))]);
        });

        ending.AssertCommitted();
        await call!;
        await AssertRowsAsync(Shop, "order", "charge");
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task A_late_statement_or_join_waits_for_the_outcome(bool commits, bool joinsLate)
    {
        using RawDriver driver = await OpenAsync(Billing);
        Task<string>? late = null;
        Billing.Handler = async (work, _) =>
        {
            await work.InsertAsync("charge");
            await QueryAsync(driver, joinsLate ? Leave : JoinOf(work.Token));
        };

        await OrderAsync(Shop, async work =>
        {
            await work.CallAsync("billing/");
            late = CopyAsync();
            await Task.Delay(Moment);
            Assert.False(late.IsCompleted);
            GiveUpUnless(commits);
        });

        Assert.Equal(commits ? "1 2 n C:INSERT 0 1 Z:I" : "E:25000 Z:I", await late!);
        Assert.Equal("C:SET Z:I", await driver.QueryAsync(Leave));
        Assert.Equal(commits ? "charge charge-copy" : "", await Billing.RowsAsync());

        async Task<string> CopyAsync()
        {
            await QueryAsync(driver, joinsLate ? JoinOf(Billing.Tokens.Last()) : "ROLLBACK");
            return await driver.SendAsync(
                [.. Extended("INSERT INTO ledger SELECT id || '-copy' FROM ledger"), .. Sync]);
        }
    }

    [Fact]
    public async Task A_connection_can_leave_and_serve_the_next_request_before_the_outcome()
    {
        using RawDriver driver = await OpenAsync(Billing);
        Billing.Handler = (work, http) =>
            QueryAsync(driver, "ROLLBACK", Leave, JoinOf(work.Token), Insert(App.IdOf(http)));

        Ending ending = await OrderAsync(Shop, async work =>
        {
            await work.CallAsync("billing/a");
            await work.CallAsync("billing/b");
        });

        ending.AssertCommitted();
        await AssertRowsAsync(Shop, "order", "a b");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_late_call_waits_for_the_outcome(bool commits)
    {
        Task<Reply>? late = null;
        Depot.Handler = (_, _) => Task.CompletedTask;

        await OrderAsync(Shop, async work =>
        {
            await work.CallAsync("billing/charge");
            late = Billing.WorkOf(Billing.Tokens.Last()).SendAsync("POST", "depot/parcel");
            await Task.Delay(Moment);
            Assert.Empty(Depot.Requests);
            GiveUpUnless(commits);
        });

        Reply reply = await late!;
        Assert.Equal(commits ? (200, 1) : (403, 0), (reply.Status, Depot.Requests.Count));
        Assert.Equal(!commits, reply.Text.Contains("ended without a commit", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_late_work_of_an_undone_request_fails_although_the_caller_commits()
    {
        using RawDriver driver = await OpenAsync(Billing);
        Billing.Handler = (work, http) =>
        {
            http.Response.StatusCode = 409;
            return QueryAsync(driver, JoinOf(work.Token));
        };

        (await OrderAsync(Shop, work => work.SendAsync("POST", "billing/"))).AssertCommitted();

        Assert.Equal("E:25000 Z:I", await driver.QueryAsync(Insert("late")));
    }

    [Fact]
    public async Task Only_the_attempt_that_has_committed_has_ordinary_late_work()
    {
        using RawDriver driver = await OpenAsync(Shop);
        List<string> tokens = [];

        Ending ending = await Shop.RunAsync(work =>
        {
            tokens.Add(work.Token!);
            return work.ScalarAsync(tokens.Count == 1 ? "DO $$BEGIN RAISE SQLSTATE '40001'; END$$" : "SELECT");
        });

        ending.AssertCommitted(attempts: 2);
        Assert.Equal("E:25000 Z:I", await QueryAsync(driver, JoinOf(tokens[0]), Insert("first")));
        Assert.Equal("C:COMMIT Z:I", await QueryAsync(driver, JoinOf(tokens[1]), "BEGIN", Insert("second"), "COMMIT"));
        Assert.Equal("second", await Shop.RowsAsync());
    }

    private static void GiveUpUnless(bool commits)
    {
        if (!commits)
        {
            throw new InvalidOperationException("The customer has left.");
        }
    }

    private static string JoinOf(string? token) => $"SET ccr_transaction = '{token}'";

    private static string Insert(string row) => $"INSERT INTO ledger VALUES ('{row}')";

    private static Task<RawDriver> OpenAsync(SidecarApp app) =>
        RawDriver.OpenAsync(app.Sidecar.PostgreSqlPort, Startup($"user\0ccr\0database\0{app.Name}\0"));

    /// <summary>Returns the responses to the last statement.</summary>
    private static async Task<string> QueryAsync(RawDriver driver, params string[] statements)
    {
        string last = "";
        foreach (string sql in statements)
        {
            last = await driver.QueryAsync(sql);
        }

        return last;
    }
}
