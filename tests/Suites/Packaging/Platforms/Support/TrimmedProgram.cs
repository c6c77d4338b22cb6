using Ccr.Packages;

namespace Ccr.Platforms.Support;

/// <summary>
/// A trimmed program that calls tests of the built suite Runtime. It names each test, so the trimmer keeps only what
/// Ccr and those tests use.
/// </summary>
public sealed class TrimmedProgram : IAsyncLifetime
{
    private const string Text = """
        using System.Reflection;
        using Ccr;
        using Ccr.Runtime.Tests;
        using Xunit;

        if (args is ["start", var orders, var audit])
        {
            await using CcrRuntime ccr = await CcrRuntime.StartAsync(
                setup => setup.AddPostgreSql("orders", orders).AddMariaDb("audit", audit));
            Console.WriteLine("started");
            return;
        }

        int passed = 0;
        Servers servers = new();
        await servers.InitializeAsync();
        try
        {
            if (args is ["standby"])
            {
                await EachRowAsync(typeof(ReplicationTests).GetMethod(
                    nameof(ReplicationTests.A_failover_splits_no_transaction_whose_wait_for_the_standby_was_ended)));
                await EachRowAsync(typeof(ReplicationTests).GetMethod(
                    nameof(ReplicationTests.The_log_keeps_its_decision_until_the_standby_has_the_second_phase)));
                await EachRowAsync(typeof(ReplicationTests).GetMethod(
                    nameof(ReplicationTests.MariaDB_confirms_no_commit_that_its_semi_synchronous_replica_lacks)));
            }
            else
            {
                await RunAsync(new CommitFaultTests(servers, new Output()),
                    tests => tests.Transfers_with_PostgreSQL_survive_a_fault_at_each_step("pp"));
                await RunAsync(new CommitFaultTests(servers, new Output()),
                    tests => tests.Transfers_with_MariaDB_or_MySQL_survive_a_fault_at_each_step("mp"));
            }
        }
        catch (Exception failure)
        {
            Console.WriteLine(failure);
            Environment.ExitCode = 1;
        }

        await servers.DisposeAsync();
        Console.WriteLine($"{passed} passed");

        async Task EachRowAsync(MethodInfo test)
        {
            foreach (object[] row in test.GetCustomAttributes<InlineDataAttribute>().Select(a => a.Data))
            {
                Console.WriteLine($"{test.Name}({string.Join(", ", row)})");
                await RunAsync(new ReplicationTests(servers, new Output()), tests => (Task)test.Invoke(tests, row));
            }
        }

        async Task RunAsync<T>(T tests, Func<T, Task> test) where T : HostingTest
        {
            using (tests)
                await test(tests);
            passed++;
        }

        class Output : ITestOutputHelper
        {
            string ITestOutputHelper.Output => "";

            public void Write(string text) => Console.Write(text);

            public void Write(string format, params object[] values) => Console.Write(format, values);

            public void WriteLine(string line) => Console.WriteLine(line);

            public void WriteLine(string format, params object[] values) => Console.WriteLine(format, values);
        }
        """;

    private readonly Newcomer _user = new();

    public async ValueTask InitializeAsync()
    {
        // The runner may use a precompiled copy of the build, which the trimmer does not take.
        string built = $"{Checkout.Artifacts}/bin/Ccr.Runtime.Tests/{new DirectoryInfo(AppContext.BaseDirectory).Name}";
        string references = $"""
            <FrameworkReference Include="Microsoft.AspNetCore.App" />
            <Reference Include="{built}/*.dll" />
            <TrimmerRootAssembly Include="Dapper" />
            """;
        await _user.Project("app", references, Text).RunAsync("""
            dotnet publish -v q -o out -p:PublishTrimmed=true -p:SuppressTrimAnalysisWarnings=true \
              -p:TreatWarningsAsErrors=false -p:InvariantGlobalization=true
            """);
        Assert.All(["Npgsql.dll", "MySqlConnector.dll", "Ccr.Databases.dll"], library => Assert.True(
            new FileInfo($"{_user.Home}/app/out/{library}").Length < new FileInfo($"{built}/{library}").Length,
            $"{library} was not trimmed."));
    }

    public ValueTask DisposeAsync()
    {
        _user.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>Returns what it prints. It has to succeed.</summary>
    internal Task<string> RunAsync(string arguments) => _user.In("app").RunAsync($"out/app {arguments}");
}
