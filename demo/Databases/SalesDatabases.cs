using System.Diagnostics;
using System.Globalization;

namespace Ccr.Demo.Sales;

/// <summary>The two databases of the README's program. They have this name on both servers.</summary>
public sealed class SalesDatabases(PostgreSqlCluster orders, PostgreSqlCluster stock, string name)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    /// <summary>The README's program. Its argument is the number of sales.</summary>
    public static string ReadmeProgram { get; } = ThisBuild.OutputOf("Sales", "shop.dll");

    public async Task CreateAsync()
    {
        foreach (PostgreSqlCluster server in new[] { orders, stock })
        {
            await server.ExecuteAsync($"CREATE DATABASE {name}");
            await server.ExecuteAsync("CREATE TABLE sales (id uuid)", name);
        }
    }

    public SalesProcess Start(string program, string argument) =>
        new(Process.Start(new ProcessStartInfo("dotnet", [program, argument])
        {
            Environment =
            {
                ["ConnectionStrings__orders"] = orders.TcpConnectionString(name),
                ["ConnectionStrings__stock"] = stock.TcpConnectionString(name),
                ["TMPDIR"] = orders.SocketFolder, // what a killed program leaves is removed with the server
            },
        })!);

    /// <summary>Waits for running statements first, because a server finishes those of a dead program too.</summary>
    public async Task<SalesState> ReadAsync()
    {
        await Until.TrueAsync(
            async () => (await CountAsync(
                $"pg_stat_activity WHERE datname = '{name}' AND state = 'active' AND pid <> pg_backend_pid()"))
                .Sum() == 0,
            "the program's statements end");
        long[] sales = await CountAsync("sales");
        long[] prepared = await CountAsync($"pg_prepared_xacts WHERE database = '{name}'");
        return new SalesState(sales[0], sales[1], prepared.Sum());
    }

    public async Task<bool> HaveSameSalesAsync()
    {
        const string Query = "SELECT md5(string_agg(id::text, '' ORDER BY id)) FROM sales";
        return await orders.ScalarAsync(Query, name) == await stock.ScalarAsync(Query, name);
    }

    /// <summary>
    /// Runs the README's program, and kills it in the middle of a commit. The program has no hook for that. So it is
    /// paused again and again, until the databases show the wanted step.
    /// </summary>
    public async Task<SalesState> KillInCommitAsync(bool isDecided, CancellationToken cancellation)
    {
        SalesState state = await ReadAsync();
        do
        {
            using (SalesProcess program = Start(ReadmeProgram, "1000000"))
            {
                long salesMin = state.Orders + 100;
                await Until.TrueAsync(
                    async () =>
                    {
                        await program.ResumeAsync();
                        await Task.Delay(100, cancellation);
                        await program.PauseAsync();
                        SalesState now = await ReadAsync();
                        return now.Orders >= salesMin && now.IsInDoubt(isDecided);
                    },
                    () => "the program is in the middle of a commit", s_timeout, cancellation);
            }

            state = await ReadAsync();
        }
        while (!state.IsInDoubt(isDecided)); // a statement was still on its way

        return state;
    }

    /// <summary>Runs the README's program for no sale, so that it only recovers.</summary>
    public async Task RestartAsync(CancellationToken cancellation)
    {
        using SalesProcess program = Start(ReadmeProgram, "0");
        await program.WaitForSuccessAsync(cancellation).WaitAsync(s_timeout, cancellation);
    }

    private Task<long[]> CountAsync(string rows) => Task.WhenAll(new[] { orders, stock }.Select(async server =>
        long.Parse(await server.ScalarAsync($"SELECT count(*) FROM {rows}", name), CultureInfo.InvariantCulture)));
}
