using Ccr.CcrManager.Tests;
using Ccr.Demo;

namespace Ccr.Osi.Tests;

/// <summary>Two managers as processes, linked by the OSI stack. Their Servers live in the test's process.</summary>
[Trait("Category", "Long")]
public sealed class KillTests : IAsyncLifetime
{
    /// <summary>Each step of a commit, with the outcome after a kill there. Null: both are possible.</summary>
    private static readonly (string Node, string Failpoint, bool? Commits)[] Steps =
    [
        ("tokyo", "after-send:C-BEGIN-RI", false), ("osaka", "after-send:C-BEGIN-RC", false),
        ("tokyo", "after-send:C-PREPARE-RI", false), ("osaka", "before-force:log-ready", false),
        ("osaka", "after-force:log-ready", false), ("osaka", "after-send:C-READY-RI", null),
        ("tokyo", "before-force:log-commit", false), ("tokyo", "after-force:log-commit", true),
        ("tokyo", "after-send:C-COMMIT-RI", true), ("osaka", "before-force:forget", true),
        ("osaka", "after-force:forget", true), ("osaka", "after-send:C-COMMIT-RC", true),
    ];

    private readonly Dictionary<string, ManagerProcess> _managers = new()
    {
        ["tokyo"] = new("tokyo"),
        ["osaka"] = new("osaka"),
    };

    private IEnumerable<TestNode> Nodes => _managers.Values.Select(one => one.Node);

    public async ValueTask InitializeAsync() => await Task.WhenAll(Nodes.Select(async node =>
    {
        await RestartAsync(node.Manager.Node);
        await node.ServeAsync("ledger", node.Ledger);
    }));

    public async ValueTask DisposeAsync()
    {
        foreach (ManagerProcess manager in _managers.Values)
        {
            manager.Kill();
            await manager.Node.DisposeAsync();
        }
    }

    [Fact]
    public async Task Outcomes_agree_after_a_kill_at_each_step_of_a_commit()
    {
        foreach ((string victim, string failpoint, bool? commits) in Steps)
        {
            // After a kill, the next start could repeat the last recovery, and reach the failpoint too early.
            _managers[victim].Process!.Input.Close();
            await _managers[victim].Process!.Exited.WaitAsync(Wait.Limit);
            await RestartAsync(victim, failpoint);
            CcrClient client = await ClientWhenReadyAsync();
            Task<bool?> told = CommitAsync(client);
            await _managers[victim].Process!.Exited.WaitAsync(Wait.Limit);
            Assert.True(_managers[victim].Process!.WasKilled, failpoint);

            await RestartAsync(victim);
            bool? answer = await told.WaitAsync(Wait.Limit);
            await Task.WhenAll(Nodes.Select(node => node.SettledAsync()));

            bool?[] all = [.. Nodes.Select(node => node.Ledger.Commits > 0), commits, answer];
            Assert.True(all.OfType<bool>().Distinct().Count() == 1, $"{victim} {failpoint}: {string.Join(",", all)}");
        }
    }

    [Theory]
    [InlineData("tokyo")]
    [InlineData("osaka")]
    public async Task An_old_copy_of_a_log_is_caught_by_the_other_node(string restored)
    {
        ManagerProcess manager = _managers[restored];
        CcrClient client = await ClientWhenReadyAsync();
        using FolderCopy backup = FolderCopy.Of(manager.Node.Manager.Layout.LogDirectory);
        Assert.True(await CommitAsync(client));
        await manager.Node.DisconnectAsync(); // its Server would catch the copy too
        manager.Kill();
        backup.RestoreTo(manager.Node.Manager.Layout.LogDirectory);

        Start(restored, null);

        await manager.Process!.Exited.WaitAsync(Wait.Limit);
        Assert.Matches("old copy: according to (tokyo|osaka), .*reached record", File.ReadAllText(manager.Output));
    }

    /// <summary>Null if the Client does not learn the outcome.</summary>
    private static async Task<bool?> CommitAsync(CcrClient client)
    {
        try
        {
            await using AtomicAction action = await client.TransOpenAsync(["tokyo.ledger", "osaka.ledger"]);
            return (await action.TransCloseAsync()).IsCommitted;
        }
        catch (CcrException)
        {
            return null;
        }
        finally
        {
            await client.DisposeAsync();
        }
    }

    private async Task<CcrClient> ClientWhenReadyAsync()
    {
        foreach (TestNode node in Nodes)
        {
            await Task.WhenAll(node.ServerIsBackAsync(), node.LinkedAsync(), node.SettledAsync());
            node.Ledger.Outcomes.Clear();
        }

        return await _managers["tokyo"].Node.ClientAsync();
    }

    private Task RestartAsync(string name, string? failpoint = null)
    {
        string started = _managers[name].Node.Manager.Layout.ManagerAddressFile;
        _managers[name].Kill();
        File.Delete(started);
        Start(name, failpoint);
        return Until.TrueAsync(() => File.Exists(started), $"{name} has started", 120_000);
    }

    private void Start(string name, string? failpoint)
    {
        ManagerProcess own = _managers[name];
        (string otherName, ManagerProcess other) = _managers.Single(one => one.Key != name);
        string[] arguments =
        [
            "--node", name, "--data", own.Node.Manager.Folder, "--listen", own.Address,
            "--peer", $"{otherName}={other.Address}", "--allowvolatiledirectory=true", "--recoverbackoffmsmin=50",
            "--hellotimeoutms=60000", "--begintimeoutms=60000", "--locatetimeoutms=60000",
        ];
        own.Process = ServiceProcess.Start("manager", arguments, failpoint, own.Output);
    }

    private sealed class ManagerProcess(string name)
    {
        public TestNode Node { get; } = new(ManagerFixture.On(name, Directory.CreateTempSubdirectory("ccr-").FullName));

        public string Address { get; } = $"osi:127.0.0.1:{KeptPort.Take()}";

        public string Output => Path.Combine(Node.Manager.Folder, "manager.txt");

        public ServiceProcess? Process { get; set; }

        public void Kill()
        {
            Process?.Dispose();
            Process = null;
        }
    }
}
