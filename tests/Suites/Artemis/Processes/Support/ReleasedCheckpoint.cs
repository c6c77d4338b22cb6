using Ccr.TestSupport;

namespace Ccr.Artemis.Processes.Support;

/// <summary>
/// A checkpoint that a release stored, restarted by today's ccrctl. It names its files by full paths in /var/tmp. So
/// ccrctl sees a temporary directory as /var/tmp, and nothing is left that could disturb another run or user.
/// </summary>
internal sealed class ReleasedCheckpoint : IDisposable
{
    private const int SecondsMax = 120;
    private const int MoreNumbers = 3;
    private readonly string _root = Directory.CreateTempSubdirectory("ccr-r").FullName;
    private readonly string _place;
    private readonly string _groups;
    private readonly string _group;
    private readonly string _numbers;

    private ReleasedCheckpoint(string place, string groups, string group, string numbers) =>
        (_place, _groups, _group, _numbers) = (place, groups, group, numbers);

    /// <summary>Commit 3e8b2c7: one process. Its jacket is in ctl/jacket.</summary>
    internal static Task<ReleasedCheckpoint> OfFirstReleaseAsync() =>
        new ReleasedCheckpoint("ccr-released", "a", "count", "count.out")
            .UnpackAsync("checkpoints.tar.xz", "ccr-released");

    /// <summary>Commit 2f236be: three processes. Its jacket is in groups/groups/pipeline/jacket.</summary>
    internal static Task<ReleasedCheckpoint> OfSecondReleaseAsync() =>
        new ReleasedCheckpoint("ccr-released-2f236be/checkpoint", "groups", "pipeline", "numbers")
            .UnpackAsync("checkpoint-2f236be.tar.xz", "ccr-released-2f236be");

    /// <summary>Where the test finds a file of the archive.</summary>
    internal string PathOf(string name) => Path.Combine(_root, _place, name);

    /// <summary>Restarts it, lets it count on, takes a checkpoint, and kills it.</summary>
    internal async Task RestartAsync(LoaderSetup setup) => Assert.Null(await FailureOfRestartAsync(setup));

    /// <summary>The same, but it skips the test if ccrctl finds other libraries or another CPU here.</summary>
    internal async Task RestartOrSkipAsync(LoaderSetup setup)
    {
        if (await FailureOfRestartAsync(setup) is { } said)
        {
            Assert.Matches(
                "was changed since the checkpoint|but the program has it mapped|CPU with .*this one lacks", said);
            throw new MissingPrerequisiteException("the libraries and the CPU of the checkpoint", said);
        }
    }

    public void Dispose() => NamedFiles.RemoveTree(_root);

    private async Task<ReleasedCheckpoint> UnpackAsync(string archive, string into)
    {
        string target = Directory.CreateDirectory(Path.Combine(_root, into)).FullName;
        Directory.CreateDirectory(Path.Combine(_root, "bin"));
        await TestProcess.RunAsync(
            "tar", "-C", target, "-xf", Path.Combine(AppContext.BaseDirectory, "Released", archive));
        return this;
    }

    private async Task<string?> FailureOfRestartAsync(LoaderSetup setup)
    {
        GroupFolder folder = new(PathOf(_groups), _group);
        string numbers = PathOf(_numbers);
        int before = Numbers.CountIn(numbers);
        using TestProcess restart = Start(setup, "restart");
        try
        {
            await Until.TrueAsync(
                () => Numbers.CountIn(numbers) >= before + MoreNumbers || restart.HasExited, "it counts",
                    SecondsMax * 1_000);
            if (restart.HasExited)
            {
                return $"{setup}: exit code {restart.ExitCode}. {Said("restart")}";
            }

            using TestProcess checkpoint = Start(LoaderSetup.Usual, "checkpoint");
            await checkpoint.ExitCodeAsync(TimeSpan.FromSeconds(SecondsMax));
            Assert.True(checkpoint.ExitCode == 0, Said("checkpoint") + Said("restart"));
            _ = Signals.Send(folder.Member!.Value, Signals.Kill);
            await restart.ExitCodeAsync(TimeSpan.FromSeconds(SecondsMax));
        }
        finally
        {
            restart.Kill(entireProcessTree: true);
        }

        await Until.TrueAsync(() => folder.Member is null, "the killed program is gone");
        Numbers.AreConsecutive(numbers);
        return null;
    }

    /// <summary>The test's own directory is mounted too, since it may lie in /var/tmp.</summary>
    private TestProcess Start(LoaderSetup setup, string verb)
    {
        string[] wrapper = setup.Wrapper(
            _root,
            "mount --bind \"$BIN\" \"$ROOT/bin\" && mount --rbind \"$ROOT\" /var/tmp "
            + $"&& cd /var/tmp/{_place} && exec </dev/null >/var/tmp/{verb}.txt 2>&1");
        return new TestCommand([.. wrapper, "/var/tmp/bin/ccrctl", "artemis", verb, _group, "--dir", _groups])
        {
            Pipes = Pipes.None,
            Environment =
            {
                ["BIN"] = AppContext.BaseDirectory,
                ["ROOT"] = _root,
                ["TMPDIR"] = "/var/tmp",
                ["DOTNET_ROOT"] = Path.GetDirectoryName(ThisBuild.Dotnet),
            },
        }.Start();
    }

    private string Said(string verb) => File.ReadAllText(Path.Combine(_root, verb + ".txt"));
}
