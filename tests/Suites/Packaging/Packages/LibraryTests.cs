namespace Ccr.Packages;

/// <summary>The libraries and tools in an empty folder, with the packed folder as the only extra source.</summary>
[Trait("Category", "Long")]
public sealed class LibraryTests : IDisposable
{
    private const string Named = "Ccr.Client Ccr.Http Ccr.Grpc Ccr.Manager Ccr.Databases Ccr.Files Ccr.Artemis "
        + "Ccr.Runtime Ccr.EntityFrameworkCore Ccr.Etcd Ccr.Nats";

    private const string Program = """
        using System.Reflection;
        using Ccr.Artemis;
        using Ccr.CcrManager;
        using Ccr.Client;
        using Ccr.Resources.Files;
        using Microsoft.Extensions.Hosting;

        // Every type of every library finds what it depends on.
        foreach (string file in Directory.GetFiles(AppContext.BaseDirectory, "Ccr.*.dll"))
            Assembly.LoadFrom(file).GetTypes();
        if (JacketFiles.Complaint() is { } complaint)
            throw new Exception(complaint);

        // The LINQ of .NET stays usable: no package brings another one into sight.
        await AsyncEnumerable.Range(0, 3).ToListAsync();

        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddCcrManager(options => (options.Node, options.Data) = ("own", "../own"));
        using IHost host = builder.Build();
        await host.StartAsync();
        await host.StopAsync();

        await using CcrClient client = await CcrClient.ConnectAsync("../tokyo/manager.sock");
        await using CcrFiles files = new();
        await using AtomicAction action = await client.TransOpenAsync(["tokyo.files"]);
        await files.ReplaceTextAsync(action, "tokyo.files", "alice", "70\n");
        return (await action.TransCloseAsync()).IsCommitted ? 0 : 1;
        """;

    private readonly Newcomer _user = new();

    public void Dispose() => _user.Dispose();

    [Theory]
    [InlineData(Named, "", "/out/runtimes/linux-x64/native/jacket-run")]
    [InlineData("Ccr.Artemis Ccr.Files Ccr.Http", "-r linux-x64", "/out/jacket-run")]
    public async Task A_program_from_packages_commits_at_a_node_from_the_tools(string ids, string build, string jacket)
    {
        await InstallToolsAsync();
        string references = string.Concat(
            ids.Split(' ').Select(id => $"""<PackageReference Include="{id}" Version="{Checkout.Version}" />"""))
            + """<PackageReference Include="Microsoft.Extensions.Hosting" Version="11.0.1" />""";
        string printed = await _user.Project("app", references, Program).RunAsync($"""
            ~/tools/ccr-node --node tokyo --data ~/tokyo >node.log &
            dotnet build -v q -o out {build}
            soon grep 'ccrctl --data .* status' node.log
            out/app
            ~/tools/ccrctl --data ~/tokyo run 'tokyo.files:alice add 1'
            """);
        Assert.Contains("70 -> 71", printed, StringComparison.Ordinal);
        Assert.True(File.Exists($"{_user.Home}/app{jacket}"), $"{jacket} is missing");
    }

    [Fact]
    public async Task The_READMEs_program_gets_at_most_32_packages()
    {
        string references = $"""
            <PackageReference Include="Ccr.Runtime" Version="{Checkout.Version}" />
            <PackageReference Include="Npgsql" Version="11.0.0" />
            """;
        string printed = await _user.Project("app", references, "").RunAsync($"""
            dotnet nuget add source '{await Checkout.PackAsync("nuget")}'
            dotnet list package --include-transitive
            """);

        string[] packages = [.. printed.Split('\n').Where(line => line.TrimStart().StartsWith('>'))];
        Assert.True(packages.Length is > 2 and <= 32, printed);
    }

    [Fact]
    public async Task The_tool_restarts_a_killed_program_even_for_a_user_who_may_only_read_the_jacket()
    {
        await InstallToolsAsync();
        await _user.In().RunAsync($$"""
            find tools/ -name jacket-run -exec chmod a-x {} + # as NuGet leaves it for all but the user who installs
            set -m
            tools/ccrctl artemis run --group count --every 200ms --dir a -- \
              /usr/bin/python3 '{{Checkout.Root}}/samples/count.py' >numbers 2>errors &
            soon eval 'tools/ccrctl artemis list --dir a | grep committed' || { cat errors; exit 1; }
            kill -9 %1; wait
            reached=$(wc -l <numbers)
            tools/ccrctl artemis restart count --dir a &
            soon grep -x $((reached + 3)) numbers
            kill -9 %%; wait
            diff numbers <(seq $(wc -l <numbers))
            """);
    }

    [Fact]
    public async Task A_script_commits_through_the_tool_ccr_sidecar()
    {
        await InstallToolsAsync();
        await _user.In().RunAsync($"dotnet tool install --global ccr-sidecar --version {Checkout.Version}");

        await SidecarScript.CommitAsync(_user.In(), "tools/ccr-sidecar");
    }

    [Fact]
    public async Task The_tools_run_precompiled_code()
    {
        await InstallToolsAsync();
        await _user.In().RunAsync($"dotnet tool install --global ccr-sidecar --version {Checkout.Version}");

        await Precompiled.AssertAsync(_user, "tools");
    }

    private async Task InstallToolsAsync() => await _user.In().RunAsync($"""
        dotnet nuget add source '{await Checkout.PackAsync("nuget")}'
        {Manual.Commands(Manual.Start, "dotnet tool install")}
        ln -s .dotnet/tools tools
        """);
}
