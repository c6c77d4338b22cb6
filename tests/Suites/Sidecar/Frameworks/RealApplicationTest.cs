using Npgsql;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>
/// A real application as a service, on <see cref="Stage.Database"/>. Its business operation must leave the rows and
/// the hooks that it leaves without Ccr, or nothing.
/// </summary>
/// <remarks>The application loads its package only if the variable CCR_SOCKET is set.</remarks>
public abstract class RealApplicationTest(Stage stage) : StageTest(stage)
{
    private const string Conflict = """
        CREATE SEQUENCE conflicts;
        CREATE FUNCTION conflict() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN IF nextval('conflicts') = 1 THEN RAISE SQLSTATE '40001'; END IF; RETURN NULL; END $$
        """;

    /// <summary>A table into which the operation inserts, as SQL names it.</summary>
    protected abstract string Table { get; }

    /// <summary>How many entries of <see cref="HooksAsync"/> an operation causes.</summary>
    protected abstract int HookCount { get; }

    /// <summary>True if the application reports a conflict with the status 200, so that Ccr does not retry.</summary>
    protected virtual bool HidesConflicts => false;

    [Fact]
    public async Task Commits_rollbacks_conflicts_and_kills_leave_what_the_application_leaves_without_Ccr()
    {
        (string rows, string hooks) = await OperateWithoutCcrAsync($"{Id}plain");
        (string noRows, string noHooks) = await EffectsAsync($"{Id}never");
        Assert.NotEqual(noRows, rows);

        await RunAsync($"{Id}undone", commits: false);
        await KillInRequestAsync($"{Id}torn");
        await KillSidecarBeforeCommitAsync($"{Id}cut");
        await KillBeforeCommitAsync($"{Id}orphan");
        await CommitAfterConflictAsync($"{Id}retried");
        await RunAsync($"{Id}kept", commits: true);
        await OperateAsync(null, $"{Id}ordinary");

        string[] done = ["retried", "kept", "ordinary"];
        foreach (string name in done)
        {
            await UntilHooksAsync(Id + name);
        }

        // A process that dies loses the hooks that it holds, but not those that are rows of a job table.
        Assert.Equal(rows, (await EffectsAsync($"{Id}orphan")).Rows);
        foreach (string name in (string[])[.. done, "undone", "torn", "cut"])
        {
            Assert.Equal(
                (name, done.Contains(name) ? (rows, hooks) : (noRows, noHooks)), (name, await EffectsAsync(Id + name)));
        }

        Assert.Equal([$"{Id}kept", $"{Id}orphan", $"{Id}retried"], await Stage.Servers.IdsAsync("accounts", Id));
    }

    /// <summary>What the operation has stored, without keys and times. It may contain the name.</summary>
    protected abstract Task<string> RowsAsync(string name);

    /// <summary>What the operation has caused after its commit, such as mails and events, in any order.</summary>
    protected abstract Task<string[]> HooksAsync(string name);

    /// <summary>The first value of a query in the application's database, past the sidecar.</summary>
    protected Task<string> QueryAsync(string sql) => Stage.Servers.Second.ScalarAsync(sql, Stage.Database);

    /// <summary>Sends the operation's requests, and throws if one fails. The name has letters and digits.</summary>
    private protected abstract Task OperateAsync(ProgramTransaction? transaction, string name);

    private async Task<(string Rows, string Hooks)> EffectsAsync(string name) => (
        (await RowsAsync(name)).Replace(name, "NAME"),
        string.Join('\n', (await HooksAsync(name)).Select(hook => hook.Replace(name, "NAME")).Order()));

    private Task UntilHooksAsync(string name) => Until.TrueAsync(
        async () => (await HooksAsync(name)).Length >= HookCount,
        () => $"the hooks of {name} run.\n{Stage.Log}",
        2 * Wait.Limit);

    private async Task<(string Rows, string Hooks)> OperateWithoutCcrAsync(string name)
    {
        await Stage.StartProgramAsync(withCcr: false);
        try
        {
            await OperateAsync(null, name);
            await UntilHooksAsync(name);
            return await EffectsAsync(name);
        }
        finally
        {
            await Stage.StartProgramAsync();
        }
    }

    /// <summary>The timeout leaves time for an application that loads its code at the first request.</summary>
    private Task<ProgramTransaction> BeginAsync(int retries) =>
        ProgramTransaction.BeginAsync(Stage.Caller, $$"""{"version":1,"retries":{{retries}},"timeoutMs":120000}""");

    /// <summary>The caller has a row of its own, so that the commit has two phases.</summary>
    private async Task WorkAsync(ProgramTransaction transaction, string name)
    {
        await transaction.InsertAsync("accounts", name);
        await OperateAsync(transaction, name);
    }

    private async Task RunAsync(string name, bool commits)
    {
        using ProgramTransaction transaction = await BeginAsync(retries: 0);
        await WorkAsync(transaction, name);
        await EndAsync(transaction, commits);
    }

    private async Task CommitAfterConflictAsync(string name)
    {
        await Stage.Servers.Second.ExecuteAsync(
            $"{Conflict}; CREATE TRIGGER conflict AFTER INSERT ON {Table} EXECUTE FUNCTION conflict()", Stage.Database);
        using ProgramTransaction transaction = await BeginAsync(retries: 1);

        // An application may handle the conflict itself. Otherwise its caller does the work again.
        bool failed = await Record.ExceptionAsync(() => WorkAsync(transaction, name)) is not null;
        if ((await transaction.SendAsync(failed ? "rollback" : "commit")).State == "open")
        {
            await WorkAsync(transaction, name);
            await transaction.SendAsync("commit");
        }

        string expected = HidesConflicts ? ControlReply.Failed : ControlReply.Committed;
        Assert.True(transaction.Reply.State == expected, $"{transaction.Reply}\n{Stage.Log}");
        if (HidesConflicts)
        {
            await RunAsync(name, commits: true);
        }

        Assert.Equal("1", await QueryAsync("SELECT count(*) FROM conflicts WHERE last_value > 1"));
    }

    private async Task KillInRequestAsync(string name)
    {
        using ProgramTransaction transaction = await BeginAsync(retries: 0);
        Task work;
        await using (NpgsqlConnection holder =
            await ProgramTransaction.OpenAsync(Stage.Servers.Second.Port, Stage.Database, "ccr"))
        {
            await using NpgsqlCommand hold = new($"BEGIN; LOCK {Table} IN SHARE MODE", holder);
            await hold.ExecuteNonQueryAsync();
            work = WorkAsync(transaction, name);
            string waiting = $"SELECT count(*) FROM pg_locks WHERE relation = '{Table}'::regclass AND NOT granted";
            await Until.TrueAsync(
                async () => await QueryAsync(waiting) != "0", () => $"the insert waits.\n{Stage.Log}", 2 * Wait.Limit);
            Stage.KillProgram();
        }

        Assert.NotNull(await Record.ExceptionAsync(() => work));
        Assert.Equal(ControlReply.Failed, (await transaction.SendAsync("commit")).State);
        await Stage.StartProgramAsync();
    }

    private async Task KillSidecarBeforeCommitAsync(string name)
    {
        using ProgramTransaction transaction = await BeginAsync(retries: 0);
        await WorkAsync(transaction, name);
        await Stage.Sidecar.KillAsync();
        await EndAsync(transaction, commits: false);
        await Stage.RestartSidecarAsync();
    }

    private async Task KillBeforeCommitAsync(string name)
    {
        using ProgramTransaction transaction = await BeginAsync(retries: 0);
        await WorkAsync(transaction, name);
        Stage.KillProgram();
        await EndAsync(transaction, commits: true);
        await Stage.StartProgramAsync();
    }
}
