using System.Net;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Health.Tests;

/// <summary>A node's disk or its transaction log fills up.</summary>
[Trait("Category", "Long")]
public sealed class SpaceTests(ITestOutputHelper output) : HealthTest(output)
{
    [Fact]
    [Needs("root mkfs.ext4")]
    public async Task A_disk_that_fills_is_reported_before_and_when_writes_fail()
    {
        string disk = Directory.CreateDirectory(PathOf("tokyo")).FullName, ballast = Path.Combine(disk, "ballast");
        await TestProcess.RunAsync(Prerequisites.Find("mkfs.ext4"), "-q", "-m", "0", PathOf("image"), "80M");
        await TestProcess.RunAsync("mount", "-o", "loop", PathOf("image"), disk);
        try
        {
            Running node = await StartNodeAsync("tokyo");
            Views views = await WatchNodeAsync(node);
            await views.HealthyAsync();

            await TestProcess.RunAsync(
                "fallocate", "-l", $"{new DriveInfo(disk).AvailableFreeSpace - (4 << 20)}", ballast);
            Assert.Contains($"Run: df -h {disk}\n", await views.ShowAsync("Degraded", "disk-space"));
            await node.LogsAsync(@"warn: .*\[1000\] The disk of .* is nearly full");

            await TestProcess.RunAsync(
                "fallocate", "-l", $"{new DriveInfo(disk).AvailableFreeSpace - (200 << 10)}", ballast + 2);
            await views.ShowAsync("Unhealthy", "disk-full");
            await node.LogsAsync(@"fail: .*\[1001\] The disk of .*/log is full");
            Assert.Equal(HttpStatusCode.ServiceUnavailable, await node.ProbeAsync("/readyz"));
            string write = $"tokyo.files:a write {new string('x', 500_000)}";
            Assert.Equal(1, (await node.TryAsync(["run", write])).Code);
            await node.LogsAsync(@"fail: .*\[1406\] A write failed");

            File.Delete(ballast);
            await views.HealthyAsync();
            Assert.Equal(0, (await node.TryAsync(["run", write])).Code);
        }
        finally
        {
            await TestProcess.RunAsync("umount", "-l", disk);
        }
    }

    [Fact]
    public async Task Commits_that_nobody_confirms_fill_the_log()
    {
        Running node = await StartNodeAsync("tokyo", null, "CCR_MANAGER__LOGLIMITBYTES=16MiB");
        Views views = await WatchNodeAsync(node);
        string socket = new NodeLayout(node.Data).ManagerSocket;
        string[] servers = [.. Enumerable.Range(0, 100).Select(number => $"{number}".PadLeft(64, 's'))];
        await using RawPeer<SessionMessage> silent = await ServeAsync(socket, servers, incarnation: 1, confirms: false);
        await using CcrClient client = await CcrClient.ConnectAsync(socket);

        await CommitUntilAsync("log-space");
        await views.ShowAsync("Degraded", "log-space", "unconfirmed");
        await Assert.ThrowsAsync<CcrRefusedException>(() => CommitUntilAsync("never"));
        await views.ShowAsync("Unhealthy", "log-full", "unconfirmed");

        await using RawPeer<SessionMessage> next = await ServeAsync(socket, servers, incarnation: 2, confirms: true);
        await views.HealthyAsync();

        async Task CommitUntilAsync(string kind)
        {
            for (int count = 1; count % 20 != 0 || !(await node.TryAsync(["check"])).Text.Contains(kind); count++)
            {
                Assert.InRange(count, 1, 1_000);
                await using AtomicAction action = await client.TransOpenAsync(servers);
                Assert.True((await action.TransCloseAsync(CloseAnswer.Decided)).IsCommitted);
            }
        }
    }

    private static async Task<RawPeer<SessionMessage>> ServeAsync(
        string socket, string[] servers, int incarnation, bool confirms)
    {
        RawPeer<SessionMessage> session = await RawPeer<SessionMessage>.ConnectAsync(
            "unix:" + socket, message => confirms || message is not Commit ? RawPeers.Obedient(message) : null);
        await session.Say(new Hello(1, SessionRole.Server, "test", null)).ExpectAsync<Welcome>();
        foreach (string server in servers)
        {
            await session.Say(new Register(1, server, "test", incarnation, [])).UntilAsync<Registered>();
            session.Say(new Found(server, [], true));
        }

        return session;
    }
}
