using System.Data;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Databases.Testing;
using Npgsql;

namespace Ccr.Sidecar.Tests;

/// <summary>Large results, and a server with TLS and SCRAM.</summary>
[Trait("Category", "Long")]
public sealed class LimitTests(Servers servers) : SidecarTest(servers)
{
    [Fact]
    public async Task A_gigabyte_streams_each_way_in_bounded_memory_over_TLS_with_SCRAM()
    {
        await RequireTlsAsync(Servers.Second);
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
            "secure", Servers.Setting("accounts", "Username=teller;Password=secret;SSL Mode=Require"));
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(sidecar, """{"timeoutMs":300000}""");
        await using NpgsqlConnection connection = await transaction.OpenAsync("accounts", "Command Timeout=300");
        long bytes = 0;

        await using (NpgsqlCommand rows = new("SELECT repeat('x', 1 << 27) FROM generate_series(1, 8)", connection))
        await using (NpgsqlDataReader reader = await rows.ExecuteReaderAsync(CommandBehavior.SequentialAccess))
        {
            while (await reader.ReadAsync())
            {
                await using Stream value = await reader.GetStreamAsync(0);
                bytes += value.Length;
            }
        }

        await using NpgsqlCommand length = new("SELECT length($1)", connection);
        length.Parameters.AddWithValue(new byte[1 << 27]);
        for (int round = 0; round < 8; round++)
        {
            bytes += (int)(await length.ExecuteScalarAsync())!;
        }

        Assert.Equal(2L << 30, bytes);
        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
        using Process process = Process.GetProcessById(sidecar.Process.Id);
        Assert.InRange(process.PeakWorkingSet64, 0, 150 << 20);
        await AssertPasswordIsCheckedAsync(sidecar);
    }

    [Fact]
    public async Task A_connection_that_waits_for_an_idle_BEGIN_fails_the_transaction()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver first = await RawDriver.OpenAsync(transaction, "orders");
        await first.QueryAsync("BEGIN");

        PostgresException error =
            await Assert.ThrowsAsync<PostgresException>(() => transaction.ExecuteAsync("orders", "SELECT 1"));

        Assert.Contains("idle after its BEGIN", error.Message, StringComparison.Ordinal);
        Assert.Equal("failed", (await transaction.SendAsync("commit")).State);
    }

    [Fact]
    public async Task A_connection_waits_for_a_long_statement_of_another()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver first = await RawDriver.OpenAsync(transaction, "orders");
        await first.SendAsync([.. Frontend.Query("DO $$BEGIN RAISE NOTICE 'a'; PERFORM pg_sleep(6); END$$")], 'N');

        Assert.Equal(1, await transaction.ExecuteAsync("orders", "SELECT 1"));
    }

    /// <summary>An ordinary user gets the sidecar's TLS, and not its password.</summary>
    private static async Task AssertPasswordIsCheckedAsync(SidecarProcess sidecar)
    {
        Assert.Equal("t", (await AskAsync("secret", exitCode: 0)).Output.Trim());
        Assert.Contains("password authentication failed", (await AskAsync("guess", exitCode: 2)).Error);

        PostgresException bound = await Assert.ThrowsAsync<PostgresException>(
            () => ProgramTransaction.OpenAsync(sidecar.PostgreSqlPort, "accounts", "teller", "Password=secret"));
        Assert.Contains("token as the user name", bound.Message, StringComparison.Ordinal);

        Task<ProcessResult> AskAsync(string password, int exitCode) => new TestCommand(
            PostgreSqlPrograms.Find("psql"), "-XAtc", "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()",
            $"postgresql://teller:{password}@127.0.0.1:{sidecar.PostgreSqlPort}/accounts").RunAsync(exitCode);
    }

    private static async Task RequireTlsAsync(PostgreSqlCluster server)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        (string Name, string Text)[] files =
        [
            ("server.crt", certificate.ExportCertificatePem()), ("server.key", key.ExportPkcs8PrivateKeyPem()),
            ("pg_hba.conf", "hostssl all teller all scram-sha-256\nlocal all all trust\nhost all ccr all trust"),
        ];
        foreach ((string name, string text) in files)
        {
            // The server writes the files itself, so that it owns them.
            await server.ExecuteAsync(
                $"COPY (SELECT unnest(string_to_array('{text}', E'\\n'))) TO PROGRAM 'umask 077; cat >{name}'");
        }

        await server.ExecuteAsync("SET password_encryption = 'scram-sha-256'; "
            + "CREATE ROLE teller LOGIN SUPERUSER PASSWORD 'secret'");
        await server.ExecuteAsync("ALTER SYSTEM SET ssl = on");
        await server.StopAsync();
        await server.StartAsync();
    }
}
