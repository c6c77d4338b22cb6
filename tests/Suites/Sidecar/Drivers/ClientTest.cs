using Ccr.Databases.Testing;

namespace Ccr.Sidecar.Tests;

/// <summary>A test that runs programs of other languages against the shop's sidecar.</summary>
public abstract class ClientTest(Servers servers) : SidecarTest(servers)
{
    /// <summary>The words before a program that gets its token from the environment.</summary>
    protected static string[] InTransaction => [SidecarProcess.Program, "run", "--"];

    protected ClientFolder Folder { get; } = new();

    public override async ValueTask DisposeAsync()
    {
        Folder.Dispose();
        await base.DisposeAsync();
    }

    protected Task<ProcessResult> RunAsync(string[] words, int exitCode = 0) =>
        Folder.Command(Shop, words).RunAsync(exitCode);

    /// <summary>Runs a recipe, whose last argument is the row that it writes to orders and then to stock.</summary>
    protected async Task AssertAllOrNothingAsync(params string[] recipe)
    {
        (string committed, string duplicate, string refused) = ($"{Id}-committed", $"{Id}-duplicate", $"{Id}-refused");
        await Servers.Second.ExecuteAsync($"INSERT INTO ledger VALUES ('{duplicate}')", "stock");
        await AtCommitAsync(refused, "RAISE 'orders refuses to commit'");

        await RunAsync([.. recipe, committed]);
        Assert.Contains("duplicate key", (await RunAsync([.. recipe, duplicate], exitCode: 1)).Error);
        Assert.Contains("orders refuses to commit", (await RunAsync([.. recipe, refused], exitCode: 1)).Error);

        Assert.Equal([committed], await IdsAsync("orders", Id));
        Assert.Equal([committed, duplicate], await IdsAsync("stock", Id));
    }

    /// <summary>Runs a program that rolls some work back in its own transactions, and keeps one row.</summary>
    protected async Task AssertKeepsOneRowAsync(params string[] program)
    {
        await RunAsync([.. program, Id]);
        Assert.Equal([$"{Id}-kept"], await IdsAsync("orders", Id));
    }

    /// <summary>The same for a program in Python, with the package.</summary>
    protected async Task AssertPythonKeepsOneRowAsync(params string[] program)
    {
        await Folder.InstallWheelAsync();
        await AssertKeepsOneRowAsync(program);
    }

    /// <summary>Makes orders run a statement of PL/pgSQL while it prepares or commits this row.</summary>
    protected Task AtCommitAsync(string row, string statement) => Servers.First.ExecuteAsync(
        $"""
        CREATE FUNCTION "{row}"() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {statement}; RETURN NULL; END $$;
        CREATE CONSTRAINT TRIGGER "{row}" AFTER INSERT ON ledger INITIALLY DEFERRED
            FOR EACH ROW WHEN (NEW.id = '{row}') EXECUTE FUNCTION "{row}"()
        """,
        "orders");
}
