using System.Globalization;
using Ccr.Bench.Log;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;
using Ccr.Demo.Sales;

namespace Ccr.Bench.Db;

/// <summary>The README's program is built from the packages, because only they have precompiled code.</summary>
internal sealed class ShortProgramBenchmark : IBenchmark
{
    private const double Target = 2;

    private const string Build = """
        ./ccr pack "$1/feed" nuget >&2
        cp samples/Sales/Program.cs "$1" && cd "$1"
        echo '<Project />' | tee Directory.Build.props Directory.Build.targets >Directory.Packages.props
        cat >shop.csproj <<'PROJECT'
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup>
            <OutputType>Exe</OutputType>
            <TargetFramework>net11.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
            <InvariantGlobalization>true</InvariantGlobalization>
            <RestoreAdditionalProjectSources>feed</RestoreAdditionalProjectSources>
            <RestorePackagesPath>.packages</RestorePackagesPath>
          </PropertyGroup>
          <ItemGroup><PackageReference Include="Ccr.Runtime" Version="*-*" /></ItemGroup>
        </Project>
        PROJECT
        dotnet build -c Release -o out --disable-build-servers
        """;

    public string Name => "db-startup";

    public string Group => "db";

    public string Summary => "CPU time of the README's program for one sale, against plain Npgsql's scope";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: packing");
        using LogScratch scratch = new();
        await new TestCommand("sh", "-ec", Build, "sh", scratch.Root) { Directory = ThisBuild.RepositoryRoot }
            .RunAsync();
        await using PostgreSqlCluster orders = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlCluster stock = await PostgreSqlCluster.StartNewAsync();
        await new SalesDatabases(orders, stock, "sales").CreateAsync();
        string own = Path.Combine(scratch.Root, "out", "shop.dll");
        string plain = ThisBuild.OutputOf("Ccr.PlainSales", "Ccr.PlainSales.dll");
        await MeasureAsync(own, "1"); // creates the tables
        PairedFigure cpu = new("CPU time for one sale", "ms", "Npgsql's scope");
        for (int pair = 0; pair < (ReplicaServers.IsQuick ? 1 : 7); pair++)
        {
            cancellation.ThrowIfCancellationRequested();
            await cpu.AddAsync(() => MeasureAsync(own, "1"), () => MeasureAsync(plain, "scope", "1"));
        }

        report.Add(cpu.AtMost(Target).RatioInRow("CPU time for one sale, against plain Npgsql's scope"));

        async Task<double> MeasureAsync(params string[] program)
        {
            TestCommand timed = new(["bash", "-c", "TIMEFORMAT='%3U %3S'; time dotnet \"$@\"", "bash", .. program]);
            timed.Environment["LC_ALL"] = "C";
            timed.Environment["ConnectionStrings__orders"] = orders.TcpConnectionString("sales");
            timed.Environment["ConnectionStrings__stock"] = stock.TcpConnectionString("sales");
            return 1_000 * (await timed.RunAsync()).Error.TrimEnd().Split('\n')[^1].Split(' ')
                .Sum(seconds => double.Parse(seconds, CultureInfo.InvariantCulture));
        }
    }
}
