using System.Diagnostics;
using System.Globalization;
using Ccr.Bench.Replicas;
using Ccr.Demo;

namespace Ccr.Bench.Artemis;

/// <summary>
/// What a response costs behind a door with a backup, for services with much data or a large runtime. The two sides of
/// each row take turns.
/// </summary>
internal sealed class DataBenchmark : IBenchmark
{
    private const string Release = "84610335", Python = "/usr/bin/python3";
    private const int WarmTurns = 3, Pairs = 7, TurnSeconds = 1, RedisRequests = 3_000;

    private const string Endpoint =
        """app.MapPost("/orders/one", () => Results.Text("ok\n")); app.Run("http://127.0.0.1:8080");""";

    public string Name => "artemis-data";

    public string Group => "artemis";

    public string Summary => "Responses at a door: large SQLite files, ASP.NET Core, and Redis with 50 clients";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: building {Release}, once");
        string released = await ReleaseBenchmark.BuildReleaseAsync(Release, cancellation);
        using Scratch scratch = Scratch.Create("/10" + Cluster.LongestName);
        scratch.Keep = false;
        int started = 0;
        foreach ((string mode, double target) in new[] { ("read", 1.2), ("insert", 1.5) })
        {
            string[] Sqlite(int mebibytes) =>
                [Python, JacketedProgram.SourceOf("sqlite_service.py"), mode, $"{mebibytes}", "8080"];
            PairedFigure figure = new($"median response, SQLite of 256 MiB, one thread, one {mode}", "µs", "1 MiB");
            await CompareAsync(figure, Sqlite(256), Sqlite(1), null, MedianUsAsync);
            report.Add(figure.AtMost(target).RatioInRow(
                mode == "read" ? "Median response time of a read from a SQLite file of 256 MiB, against 1 MiB" : null));
        }

        PairedFigure web = new("median response, ASP.NET Core template", "µs", "Python");
        string[] template =
            ["dotnet", await BuildTemplateAsync(scratch.Folder, cancellation), "--Logging:LogLevel:Default=Warning"];
        await CompareAsync(web, template, [Python, Customers.InShop("app.py"), "8080"], null, MedianUsAsync);
        report.Add(web.AtMost(2.5).RatioInRow(
            "Median response time of the ASP.NET Core template in its first seconds, against the service's"));

        PairedFigure rate = new("Redis with its append-only file, 50 clients, writes", "1/s", Release);
        string[] redis = ["redis-server", "--port", "8080", "--appendonly", "yes", "--protected-mode", "no"];
        await CompareAsync(rate, redis, redis, released, WritesAsync);
        report.Add(rate.AtLeast(0.9));

        async Task CompareAsync(
            PairedFigure figure, string[] command, string[] baseline, string? programs,
            Func<Cluster, CancellationToken, Task<double>> measure)
        {
            report.Progress($"{Name}: {string.Join(' ', command.Select(Path.GetFileName))}");
            Cluster[] both = await Task.WhenAll(StartAsync(command, null), StartAsync(baseline, programs));
            using Cluster first = both[0], second = both[1];
            for (int turn = 0; turn < WarmTurns; turn++) // the first client also causes a trial restore
            {
                await measure(first, cancellation);
                await measure(second, cancellation);
            }

            for (int pair = 0; pair < Pairs; pair++)
            {
                await figure.AddAsync(() => measure(first, cancellation), () => measure(second, cancellation));
            }
        }

        async Task<Cluster> StartAsync(string[] command, string? programs)
        {
            string directory = Directory.CreateDirectory(Path.Combine(scratch.Folder, $"{++started}")).FullName;
            Cluster cluster = await Cluster.MakeAsync(directory, TimeSpan.FromSeconds(30));
            if (programs is not null)
            {
                cluster.Primary.Ccrctl = cluster.Backup.Ccrctl = [Path.Combine(programs, "ccrctl")];
            }

            await cluster.StartAsync(["--files", ".", "--", .. command]);
            await cluster.Primary.AwaitAsync("groups/shop/member", "there");
            await cluster.Primary.RunAsync(
                $"read -r id _ <{cluster.Primary.Mounted}/groups/shop/member; "
                + "for _ in {1..600}; do grep -q ':1F90 ' /proc/$id/net/tcp && exit; sleep 0.1; done; exit 1");
            return await cluster.Primary.ArtemisAsync("status", "--wait", "2min") == 0
                ? cluster
                : throw new InvalidOperationException($"The service is not protected. {cluster.Said}");
        }
    }

    private static async Task<double> MedianUsAsync(Cluster cluster, CancellationToken cancellation) =>
        (await DoorBenchmark.CallAsync(cluster, 1, TurnSeconds, cancellation)).MedianUs;

    private static async Task<double> WritesAsync(Cluster cluster, CancellationToken cancellation)
    {
        using Process clients = JacketedProgram.Plain(
        [
            .. cluster.World.Entry, "redis-benchmark", "-h", cluster.Address, "-p", $"{Cluster.Port}", "-c", "50",
            "-t", "set", "-d", "256", "-n", $"{RedisRequests}", "--csv",
        ]);
        string row = (await clients.StandardOutput.ReadToEndAsync(cancellation)).Trim().Split('\n')[^1];
        return double.Parse(row.Split(',')[1].Trim('"'), CultureInfo.InvariantCulture);
    }

    /// <summary>The SDK's empty web template, with one more endpoint. Returns its assembly.</summary>
    private static async Task<string> BuildTemplateAsync(string directory, CancellationToken cancellation)
    {
        using Process build = JacketedProgram.Plain(
            "sh", "-ec", """
            cd "$1" && dotnet new web -o web --no-restore >/dev/null && cd web
            for name in Build.props Build.targets Packages.props; do echo '<Project />' >Directory.$name; done
            sed -i '/app.Run/d' Program.cs && printf '%s\n' "$2" >>Program.cs
            dotnet build -c Release -o out --disable-build-servers -p:NuGetAudit=false -p:UseAppHost=false >/dev/null
            chmod -R a+rX .
            """, "sh", directory, Endpoint);
        await build.WaitForExitAsync(cancellation);
        return build.ExitCode == 0
            ? Path.Combine(directory, "web", "out", "web.dll")
            : throw new InvalidOperationException("The web template cannot be built.");
    }
}
