using System.Transactions;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Ccr.DatabaseConformance;

/// <summary>
/// The process that is killed: a program with Ccr's default settings. It executes lines "DATABASE SQL" in a
/// TransactionScope, until "commit" or "rollback". It answers each line, and goes on after an error.
/// </summary>
internal static class Application
{
    public const string Argument = "--application";
    public const string Tested = "tested", Second = "second", Partner = "partner";
    public const string Done = "done", Failed = "failed", InDoubt = "in-doubt", AtStep = "step";

    private static volatile bool s_reportsSteps, s_isDamaged;

    public static async Task RunAsync()
    {
        // Connection strings arrive on stdin, where other users cannot see them.
        (Engine engine, string tested, string second, string partner) = (Engine.Of(Read()), Read(), Read(), Read());
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(setup =>
        {
            engine.Add(setup.UseName("conformance"), Tested, tested).AddPostgreSql(Partner, partner);
            if (second.Length > 0)
            {
                engine.Add(setup, Second, second);
            }
        });
        ccr.Transactions.Damaged += (_, _) => s_isDamaged = true;
        Console.WriteLine(Done);
        while (Read() is { Length: > 0 } first)
        {
            await AnswerAsync(TransactAsync(ccr, first));
        }
    }

    private static string Read() => Console.ReadLine() ?? "";

    private static async Task TransactAsync(CcrRuntime ccr, string line)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        for (; line.Split(' ', 2) is [var database, var sql]; line = Read())
        {
            await AnswerAsync(ExecuteAsync(ccr, database, sql));
        }

        if (line == "commit")
        {
            s_reportsSteps = true;
            scope.Complete();
        }
    }

    private static async Task ExecuteAsync(CcrRuntime ccr, string database, string sql)
    {
        XaConnection connection = await ccr.OpenAsync(database);
        if (connection.Inner is SqliteConnection { Handle: { } handle })
        {
            raw.sqlite3_trace(handle, (strdelegate_trace)ReportStep, null);
        }

        // Ccr would reject ROLLBACK. The suite needs it as a rollback by the server, which the dialect must notice.
        OnePhaseBranch? unseen =
            sql.StartsWith("ROLLBACK", StringComparison.Ordinal) ? connection.Branch.OnePhase : null;
        await using DbCommand command = unseen is null ? connection.CreateCommand() : connection.CreateDriverCommand();
        command.CommandText = sql;
        unseen?.OpenedReader();
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>SQLite has no messages. Its steps are its statements, up to COMMIT.</summary>
    private static void ReportStep(object state, string sql)
    {
        if (s_reportsSteps)
        {
            s_reportsSteps = !sql.StartsWith("COMMIT", StringComparison.OrdinalIgnoreCase)
                && !sql.StartsWith("ROLLBACK", StringComparison.OrdinalIgnoreCase);
            Console.WriteLine(AtStep);
            Read();
        }
    }

    private static async Task AnswerAsync(Task work)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        s_reportsSteps = false;
        Exception? error = work.Exception?.InnerException;
        string outcome = work.IsCompletedSuccessfully ? Done
            : error is TransactionInDoubtException || s_isDamaged ? InDoubt
            : Failed;
        s_isDamaged = false;
        Console.WriteLine($"{outcome} {error?.Message} {error?.InnerException?.Message}".ReplaceLineEndings(" "));
    }
}
