using System.Diagnostics;
using System.Text.Json.Nodes;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>ccrctl artemis by itself, as this user and as one without any capability.</summary>
public sealed class OrdinaryUserTests
{
    private static readonly string[] WithoutAll =
        ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups", "--bounding-set", "-all", "--inh-caps",
            "-all", "--no-new-privs"];

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Run_checkpoint_kill_restart(bool ordinary)
    {
        string[] user = ordinary && Environment.UserName == "root" ? WithoutAll : ["env"];
        using Stepping stepping = await Stepping.PrepareAsync();
        Work work = stepping.Work;
        string directory = Directory.CreateTempSubdirectory("ccr-o").FullName;
        foreach (string folder in new[] { directory, work.Folder })
        {
            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(folder, (UnixFileMode)0x1FF); // the other user's too
            }
        }

        TestProcess first = Start(
            work, user, ["artemis", "run", "--group", "p", "--dir", directory, "--every", "200ms", "--", "perl",
                "steps.pl"], "output");
        GroupFolder group = new(directory, "p");
        await Until.TrueAsync(
            () => Committed(group) >= 2, $"two checkpoints: {Said(work, first)}", limitMs: 30_000);
        Assert.Equal(0, await EndAsync(Start(
            work, user, ["artemis", "checkpoint", "p", "--dir", directory, "--json"], "checkpoint.again")));
        JsonNode taken = JsonNode.Parse(File.ReadAllText(Path.Combine(work.Folder, "checkpoint.again")))!;
        Assert.Equal("committed", (string?)taken["checkpoint"]!["state"]);
        using (var victim = Process.GetProcessById(group.Member!.Value))
        {
            victim.Kill();
        }

        Assert.Equal(137, await EndAsync(first));
        Assert.Equal(0, await EndAsync(Start(
            work, user, ["artemis", "verify", "p", "--dir", directory], "verify.again")));
        int told = stepping.Told;
        Task<int> restarted = EndAsync(Start(
            work, user, ["artemis", "restart", "p", "--dir", directory], "restart.again"));
        await Until.TrueAsync(() => stepping.Told > told || restarted.IsCompleted, "the program goes on");
        stepping.Hurry();
        Assert.True(await restarted == 0, File.ReadAllText(Path.Combine(work.Folder, "restart.again")));
        stepping.IsAsUninterrupted();
        Assert.Equal(0, await EndAsync(Start(
            work, user, ["artemis", "remove", "p", "--dir", directory], "remove.again")));
        Directory.Delete(directory, recursive: true);
    }

    /// <summary>Another's groups are not none, and nobody is shown a stack trace.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task What_belongs_to_another_user_may_not_be_looked_at()
    {
        if (Environment.UserName != "root" || OperatingSystem.IsWindows())
        {
            throw new MissingPrerequisiteException("root", "sudo ./ccr test");
        }

        using Work work = new();
        DirectoryInfo directory = Directory.CreateTempSubdirectory("ccr-o");
        File.SetUnixFileMode(directory.FullName, (UnixFileMode)0x1FF);
        File.SetUnixFileMode(work.Folder, (UnixFileMode)0x1FF);
        new GroupFolder(directory.FullName, "p").Claim().Dispose();
        foreach (string verb in new[] { "list", "verify p", "remove p", "checkpoint p", "restart p" })
        {
            string[] words = ["artemis", .. verb.Split(' '), "--dir", directory.FullName];
            Assert.Equal(1, await EndAsync(Start(work, WithoutAll, words, "said")));
            Assert.Matches(
                "^ccrctl: This user has no permission to read '.*'[^\n]*\n$",
                File.ReadAllText(Path.Combine(work.Folder, "said")));
        }

        directory.Delete(recursive: true);
    }

    private static string Ccrctl => Path.Combine(AppContext.BaseDirectory, "ccrctl");

    private static int Committed(GroupFolder group) =>
        group.Exists ? GroupReport.Read(group).Checkpoints.Count(c => c.Status == CheckpointStatus.Committed) : 0;

    private static string Said(Work work, TestProcess process) =>
        process.HasExited ? File.ReadAllText(Path.Combine(work.Folder, "output")) : "it still runs";

    private static TestProcess Start(Work work, string[] user, string[] words, string output)
    {
        string line = string.Join(' ', words.Prepend(Ccrctl).Select(w => $"'{w}'"));
        TestCommand shell = ArtemisCommand.In(work.Folder, [.. user, "/bin/sh", "-c", $"exec {line} > {output} 2>&1"]);
        shell.Environment["HOME"] = work.Folder;
        return shell.Start();
    }

    private static async Task<int> EndAsync(TestProcess process)
    {
        using (process)
        {
            return await process.ExitCodeAsync(TimeSpan.FromSeconds(90));
        }
    }
}
