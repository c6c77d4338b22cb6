using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>
/// Debian's servers under the load of their own clients, with ccrctl itself, as a user without any capability: killed
/// again and again, they have served each request once.
/// </summary>
public sealed class ServersTests
{
    internal static string User => Environment.UserName == "root"
        ? "setpriv --reuid 65534 --regid 65534 --clear-groups --bounding-set -all --inh-caps -all --no-new-privs"
        : "";

    [Theory]
    [InlineData("nginx")]
    [InlineData("redis")]
    [InlineData("postgres")]
    public async Task No_request_is_lost_or_served_twice(string server)
    {
        using Work work = new();
        NamedFiles.SetRights(work.Folder, 0x1FF);
        GroupFolder group = new(work.Folder, "p");
        Task<int> serving = CcrctlAsync(work, "run --group p", $"-- {Rounds.CommandOf($"{server} {FreePort()}")}");
        try
        {
            await Rounds.GoOnAsync(work);
            Assert.True(await CcrctlAsync(work, "checkpoint p", ">> output.again 2>&1") == 0, work.Said());
            for (int kill = 0; kill < Rounds.Kills; kill++)
            {
                await Rounds.GoOnAsync(work);
                await KillAsync(group, serving);
                long last = Newest(group);
                serving = CcrctlAsync(work, "restart p --every 500ms", ">> output.again 2>&1");
                await Eventually.HoldsAsync(() => Newest(group) > last || serving.IsCompleted, "a new cut", 120);
                Assert.False(serving.IsCompleted, work.Said());
            }

            await Rounds.EndWellAsync(work, () => serving.WaitAsync(TimeSpan.FromSeconds(120)));
        }
        finally
        {
            await KillAsync(group, serving);
        }
    }

    private static long Newest(GroupFolder group) => GroupReport.Read(group).Checkpoints.Single(c => c.IsNext).Number;

    private static Task<int> KillAsync(GroupFolder group, Task<int> serving)
    {
        if (group.Member is { } pid)
        {
            _ = Signals.Send(pid, Signals.Kill);
        }

        return serving.WaitAsync(TimeSpan.FromSeconds(60));
    }

    private static int FreePort()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    private static async Task<int> CcrctlAsync(Work work, string verb, string rest)
    {
        string line = $"exec '{Path.Combine(AppContext.BaseDirectory, "ccrctl")}' artemis {verb} --dir . {rest}";
        ProcessStartInfo start = new("/bin/sh", ["-c", $"exec {User} sh -c \"$0\"", line])
        {
            WorkingDirectory = work.Folder,
            Environment =
            {
                ["PATH"] = "/usr/bin:/bin",
                ["HOME"] = work.Folder,
                ["DOTNET_ROOT"] = Path.GetDirectoryName(Environment.ProcessPath),
            },
        };
        using Process process = Process.Start(start)!;
        await process.WaitForExitAsync();
        return process.ExitCode;
    }
}
