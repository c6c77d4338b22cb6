using System.Net;
using System.Net.Sockets;
using Ccr.DatabaseConformance;
using Ccr.Engines.Tests.StandIn;

namespace Ccr.Engines.Tests;

/// <summary>The conformance suite on SQLite, Firebird, PostgreSQL without PREPARE, and the stand-in.</summary>
[Trait("Category", "Long")]
public sealed class ConformanceTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData("sqlite", "Statements LostMessage")]
    [InlineData("firebird", "Statements LostMessage")]
    [InlineData("postgresql", "Statements LostMessage")]
    public Task An_engine_conforms(string engine, string parts) => RunAsync(engine, parts);

    [Theory]
    [InlineData("sqlite", "LateRequest KillApplication")]
    [InlineData("firebird", "LateRequest KillApplication KillServer")]
    [InlineData("postgresql", "LateRequest KillApplication KillServer")]
    [InlineData("sqlserver", "LateRequest KillApplication KillServer")]
    public Task An_engine_conforms_in_the_slow_parts(string engine, string parts) => RunAsync(engine, parts);

    [Fact]
    public async Task The_command_passes_on_two_databases_of_the_stand_in()
    {
        using StandInServer server = new();

        (int status, string text) = await CommandAsync(
            "sqlserver", server.ConnectionString("orders"), "--second", server.ConnectionString("billing"),
            "--only", "statements", "LostMessage", "KillServer");

        Assert.Empty(server.Unsupported);
        Assert.Equal(0, status);
        Assert.Contains("0 failed; not run: KillServer", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_command_fails_on_a_server_that_acknowledges_commits_and_loses_them()
    {
        using StandInServer server = new();
        server.Before = (session, text) =>
        {
            if (text == "(commit)")
            {
                server.Tables["orders.ccr_conformance"].Rows.Clear();
            }
        };

        (int status, string text) = await CommandAsync("sqlserver", server.ConnectionString("orders"));

        Assert.Equal(1, status);
        Assert.Contains("Not atomic", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("true", 0)]
    [InlineData("false", 1)]
    public async Task The_command_needs_the_users_crash_command_to_succeed(string crash, int expected)
    {
        using StandInServer server = new();

        (int status, string text) = await CommandAsync(
            "sqlserver", server.ConnectionString("orders"), "--crash", crash, "--only", "KillServer");

        Assert.Equal(expected, status);
        Assert.Contains("KillServer at reply 1 of tested", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_proxy_closes_the_connection_of_a_late_request_that_gets_no_reply()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Steps steps = new();
        using Proxy proxy = new("tested", new("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port), steps);
        using TcpClient client = new("127.0.0.1", proxy.Port);
        using TcpClient server = await listener.AcceptTcpClientAsync();
        Task<HeldStep> holding = steps.Start(new Step("tested", IsRequest: true, Number: 1));
        await client.GetStream().WriteAsync(new byte[Proxy.MarkBytes]);

        HeldStep held = await holding.WaitAsync(Testbed.Timeout);
        held.DisconnectClient();
        held.Delivers.SetResult(true);

        Exception? end = await Record.ExceptionAsync(
            () => server.GetStream().CopyToAsync(Stream.Null).WaitAsync(Testbed.Timeout / 4));
        Assert.True(end is null or IOException, $"{end}"); // FIN or RST
    }

    private async Task<(int Status, string Text)> CommandAsync(params string[] arguments)
    {
        string program = ThisBuild.OutputOf("Ccr.DatabaseConformance", "Ccr.DatabaseConformance.dll");
        TestCommand command = new(["dotnet", program, .. arguments]) { Pipes = Pipes.Output };
        (int status, string text, _) = await command.RunAsync(expected: null);
        output.WriteLine(text);
        return (status, text);
    }

    private async Task RunAsync(string engine, string parts)
    {
        await using PostgreSqlCluster partner = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlCluster? postgres =
            engine == "postgresql" ? await PostgreSqlCluster.StartNewAsync("max_prepared_transactions=0") : null;
        using FirebirdServer? firebird = engine == "firebird" ? await FirebirdServer.StartNewAsync() : null;
        using StandInServer? standIn = engine == "sqlserver" ? new() : null;
        string tested = postgres?.TcpConnectionString() ?? firebird?.ConnectionString
            ?? standIn?.ConnectionString("orders") ?? $"Data Source={partner.SocketFolder}/shop.db";
        string kind = firebird is null ? engine : typeof(FirebirdDialect).Assembly.Location; // as a user's dialect
        using Testbed bed = new(new Target(kind, tested, partner.TcpConnectionString()) { CrashServer = CrashAsync });
        Suite suite = new(bed, output.WriteLine);

        await suite.RunAsync(parts.Split(' ').Select(Enum.Parse<Part>));

        Assert.Empty(standIn?.Unsupported ?? []);
        Assert.Equal(0, suite.Failures);

        async Task CrashAsync()
        {
            standIn?.Disconnect();
            await (postgres?.KillAsync() ?? Task.CompletedTask);
            await (postgres?.StartAsync() ?? firebird?.RestartAsync() ?? Task.CompletedTask);
        }
    }
}
