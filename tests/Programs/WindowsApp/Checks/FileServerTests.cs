using Ccr.Ccrctl;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.LocationServer;
using Ccr.Resources.Files;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.WindowsApp.Checks;

/// <summary>The names and locks of Windows, at a node in this process.</summary>
public sealed class FileServerTests : IAsyncLifetime
{
    private const string Server = "tokyo.files";

    private readonly NodeLayout _node = new(Directory.CreateTempSubdirectory("ccr-").FullName);
    private IHost _host = null!;

    public async ValueTask InitializeAsync()
    {
        _node.Prepare();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddCcrManager(options => (options.Node, options.Data) = ("tokyo", _node.Root))
            .AddCcrLocationServer(options => (options.Node, options.Data) = ("tokyo", _node.Root))
            .AddCcrFiles(options => (options.Node, options.Data, options.WaitLimitMs) = ("tokyo", _node.Root, 200));
        _host = builder.Build();
        await _host.StartAsync();
        await _host.Services.GetRequiredService<FilesHostedService>().Registered;
    }

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
        Directory.Delete(_node.Root, recursive: true); // fails if anything is still open
    }

    [Fact]
    public async Task Names_that_differ_in_case_or_separator_are_one_file_and_one_lock()
    {
        Assert.Contains("1 -> 3", await RunAsync(@"'My Bank\Ärger' write 1", "'my bank/äRGER' add 2"));
        Assert.Equal([In(@"My Bank\Ärger")], Directory.GetFiles(In("My Bank")));

        await using CcrClient client = await CcrClient.ConnectAsync(_node.ManagerSocket);
        await using CcrFiles files = new();
        await using AtomicAction holder = await client.TransOpenAsync([Server]);
        await files.ReplaceTextAsync(holder, Server, @"not\yet", "a");
        Assert.Contains($"{holder.Id}", await RunAsync("NOT/YET write b"));
    }

    [Fact]
    public async Task Names_that_Windows_takes_for_something_else_are_refused()
    {
        foreach (string name in (string[])["CON", "d/nul.txt", "a:b", "a.", @"..\a", @"C:\a", ".CCR-a", "CCR-01~1"])
        {
            Assert.Contains("is not a path below", await RunAsync($"{name} write 1"));
        }

        Assert.Empty(Directory.GetFileSystemEntries(_node.FilesDirectory));
    }

    [Fact]
    public async Task A_program_that_shares_no_writing_is_waited_for_and_kept_out()
    {
        await RunAsync("a write 1");
        using (File.OpenRead(In("a")))
        {
            Assert.Contains("another process", await RunAsync("a add 1"));
        }

        await using CcrClient client = await CcrClient.ConnectAsync(_node.ManagerSocket);
        await using CcrFiles files = new();
        await using AtomicAction holder = await client.TransOpenAsync([Server]);
        Assert.Equal("1\n", await files.ReadTextAsync(holder, Server, "a"));
        Assert.Throws<IOException>(() => File.WriteAllText(In("a"), "2"));
    }

    [Fact]
    public async Task A_file_that_is_open_elsewhere_is_deleted_at_once_or_not_promised()
    {
        await RunAsync("a write 1");
        using (File.Open(In("a"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite))
        {
            Assert.Contains("another program has it open", await RunAsync("a delete", "b write 1"));
        }

        using (File.Open(In("a"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete))
        {
            Assert.Contains("committed", await RunAsync("a delete"));
            Assert.Contains("committed", await RunAsync("a missing", "a write 2"));
        }

        Assert.Equal([In("a")], Directory.GetFiles(_node.FilesDirectory));
    }

    private string In(string name) => Path.Combine(_node.FilesDirectory, name);

    private async Task<string> RunAsync(params string[] steps)
    {
        using StringWriter said = new();
        await CommandLine.RunAsync(
            ["--data", _node.Root, "run", "--retries", "0", .. steps.Select(step => $"{Server}:{step}")],
            new Terminal(said, said, TextReader.Null, interactive: false), default);
        return said.ToString();
    }
}
