using Ccr.Databases.Testing;

namespace Ccr.Sidecar.Tests;

/// <summary>"ccr-sidecar run", and the errors of a start.</summary>
[Trait("Category", "Integration")]
public sealed class CommandLineTests(Servers servers) : SidecarTest(servers)
{
    private static string Psql => $"{PostgreSqlPrograms.Find("psql")} -Xq -v ON_ERROR_STOP=1";

    [Theory]
    [InlineData(0, 0)]
    [InlineData(7, 1)]
    public async Task The_commands_exit_code_decides(int commandCode, int code)
    {
        string insert = $"-c \"INSERT INTO ledger VALUES ('{Id}')\"";

        await Command("run", "--", "sh", "-c", $"{Psql} orders {insert}; {Psql} stock {insert}; exit {commandCode}")
            .RunAsync(code);

        Assert.Equal(1 - code, (await IdsAsync("orders", Id)).Length);
        Assert.Equal(1 - code, (await IdsAsync("stock", Id)).Length);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_connection_with_its_own_user_joins_too(int code)
    {
        string insert = $"-c \"INSERT INTO ledger VALUES ('{Id}')\"";
        string join = "-c \"SET ccr_transaction = '$CCR_TOKEN'\"";
        string script = $"{Psql} -U ccr orders {insert}; {Psql} -U ccr stock {join} {insert}; exit {code}";

        await Command("run", "--", "sh", "-ec", script).RunAsync(code);

        Assert.Equal(1 - code, (await IdsAsync("orders", Id)).Length);
        Assert.Equal(1 - code, (await IdsAsync("stock", Id)).Length);
    }

    [Fact]
    public async Task A_connection_with_another_user_fails_the_transaction()
    {
        await Servers.First.ExecuteAsync($"CREATE ROLE u{Id} LOGIN SUPERUSER");
        string script = $"{Psql} -U u{Id} orders -c \"INSERT INTO ledger VALUES ('{Id}')\"; exit 0";

        ProcessResult result = await Command("run", "--", "sh", "-c", script).RunAsync(1);

        Assert.Contains($"ERROR:  Ccr: The user 'u{Id}' cannot join", result.Error, StringComparison.Ordinal);
        Assert.Empty(await IdsAsync("orders", Id));
    }

    [Theory]
    [InlineData("RUN <FILE", 0)]
    [InlineData("cat FILE | RUN", 1)]
    public async Task A_retry_gets_the_same_input_or_does_not_run(string shell, int code)
    {
        await Servers.First.ExecuteAsync($"CREATE SEQUENCE s{Id}", "orders");
        string file = Path.Combine(Path.GetDirectoryName(Shop.Socket)!, Id);
        await File.WriteAllTextAsync(file, $"""
            INSERT INTO ledger VALUES ('{Id}');
            DO $$BEGIN IF nextval('s{Id}') = 1 THEN RAISE SQLSTATE '40001'; END IF; END$$;
            """);
        shell = shell.Replace("RUN", $"{SidecarProcess.Program} run -- {Psql} orders").Replace("FILE", file);

        await (Command() with { Words = ["sh", "-c", shell] }).RunAsync(code);

        Assert.Equal(1 - code, (await IdsAsync("orders", Id)).Length);
    }

    [Theory]
    [InlineData(2, "Give a command", "run", "true")]
    [InlineData(2, "cannot be started", "run", "--", "no-such-program")]
    [InlineData(2, "isolation must be", "run", "--isolation", "high", "--", "true")]
    [InlineData(3, "No sidecar answers", "run", "--socket", "none.sock", "--", "true")]
    [InlineData(2, "Set Ccr:Application")]
    [InlineData(2, "PostgreSql", "--Sidecar:Postgres=1")]
    [InlineData(2, "'Sidcar': did you mean Sidecar?", "--Sidcar:Calls=3501")]
    [InlineData(2, "'Cr': did you mean Ccr?", "--Cr:Application=a")]
    [InlineData(2, "Set Ccr:Application", "--Ocr:Language=en")]
    [InlineData(2, "must differ", "--Sidecar:Listen=http://*:8080", "--Sidecar:Program=http://localhost:8080")]
    [InlineData(2, "only PostgreSQL and HTTP", "--Sidecar:MySql=3307")]
    [InlineData(2, "Set Sidecar:Replicas:r:Primary", "--Sidecar:Replicas:r:Connection=Host=b")]
    [InlineData(2, "must name one server", "--Sidecar:Replicas:r:Primary=orders")]
    [InlineData(2, "must be a name in Ccr:Databases", "--Ccr:Application=a", "--Sidecar:Replicas:r:Primary=other",
        "--Sidecar:Replicas:r:Connection=Host=b")]
    [InlineData(2, "such as http://", "--Sidecar:Health=http://example:80")]
    [InlineData(2, "needs all of", "--Ccr:Application=a", "--Ccr:ServeAs=a")]
    [InlineData(2, "did you mean orders?", "--Ccr:Application=a", "--Sidecar:Messages=order")]
    [InlineData(2, "needs a receiver", "--Ccr:Application=a", "--Sidecar:Messages=orders")]
    [InlineData(2, "no MySQL", "--Ccr:Application=a", "--Ccr:Databases:d:Kind=mysql", "--ConnectionStrings:d=Port=1")]
    [InlineData(1, "Another sidecar listens", "--Ccr:Application=a")]
    public async Task A_mistake_gets_its_cause(int code, string cause, params string[] arguments)
    {
        string[] database = arguments is ["run", ..] ? [] : [$"--{Servers.Setting("orders")}"];

        ProcessResult result = await Command([.. arguments, .. database]).RunAsync(code);

        Assert.Contains(cause, result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_sidecar_that_dies_after_the_commit_was_asked_for_gives_an_unknown_outcome()
    {
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync("dying", Servers.Setting("orders"));

        await Command("run", "--socket", sidecar.Socket, "--", "sh", "-c", $"kill -9 {sidecar.Process.Id}").RunAsync(4);

        await sidecar.StartAgainAsync(); // it replaces the socket that is left
        await Command("run", "--socket", sidecar.Socket, "--", "sh", "-c", $"{Psql} -c 'SELECT 1'").RunAsync();
    }

    private TestCommand Command(params string[] arguments) => new([SidecarProcess.Program, .. arguments])
    {
        Environment = Shop.Environment,
        Directory = Path.GetDirectoryName(Shop.Socket),
        Limit = Wait.Limit,
    };
}
