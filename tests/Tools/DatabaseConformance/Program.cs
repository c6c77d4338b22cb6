using System.CommandLine;
using System.Diagnostics;
using Ccr.DatabaseConformance;
using Ccr.Databases.Testing;

if (args is [Application.Argument])
{
    await Application.RunAsync();
    return 0;
}

Argument<string> engine = new("engine")
{
    Description = "sqlserver, sqlite, postgresql, firebird, or an assembly with your DecisionDialect",
};
Argument<string> tested = new("connection-string") { Description = "A scratch database. It gets tables named ccr_*." };
Option<string> second = new("--second") { Description = "Another scratch database of the same SQL Server instance" };
Option<string> crash = new("--crash") { Description = "A shell command that kills the server, and starts it again" };
Option<string> partner = new("--partner")
{
    Description = "A scratch PostgreSQL database that can prepare, by TCP. Without it, the suite starts a server.",
};
Option<Part[]> only = new("--only") { Description = "Runs only these parts", AllowMultipleArgumentsPerToken = true };
RootCommand command = new("Checks that a one-phase database commits atomically with PostgreSQL, under faults.")
{
    engine, tested, second, crash, partner, only,
};
command.SetAction(async line =>
{
    try
    {
        return await RunAsync(line);
    }
    catch (Exception e) when (e is not OutOfMemoryException)
    {
        await Console.Error.WriteLineAsync($"The suite could not run: {e.Message}");
        return 2;
    }
});
return await command.Parse(args).InvokeAsync();

async Task<int> RunAsync(ParseResult line)
{
    string? given = line.GetValue(partner);
    await using PostgreSqlCluster? own = given is null ? await PostgreSqlCluster.StartNewAsync() : null;
    using Testbed bed = new(
        new Target(line.GetRequiredValue(engine), line.GetRequiredValue(tested), given ?? own!.TcpConnectionString())
        {
            Second = line.GetValue(second),
            CrashServer = line.GetValue(crash) is { } text ? () => ShellAsync(text) : null,
        });
    Suite suite = new(bed, Console.WriteLine);
    await suite.RunAsync(line.GetValue(only) is { Length: > 0 } parts ? parts : Enum.GetValues<Part>());
    Console.WriteLine($"{suite.Passed} passed, {suite.Failures} failed"
        + (suite.NotRun.Count > 0 ? $"; not run: {string.Join(", ", suite.NotRun)}" : ""));
    return suite.Failures == 0 ? 0 : 1;
}

static async Task ShellAsync(string text)
{
    using Process shell = Process.Start("sh", ["-c", text]);
    await shell.WaitForExitAsync().WaitAsync(Testbed.Timeout);
    Testbed.Require(shell.ExitCode == 0, $"The command of --crash ended with the status {shell.ExitCode}.");
}
