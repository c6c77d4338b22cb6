namespace Ccr.Artemis;

/// <summary>Commands that run or serve a checkpointed program.</summary>
internal static class ArtemisCommand
{
    /// <summary>
    /// The command gets no pipes, because a checkpoint records every descriptor. Disposal does not kill it, because a
    /// program may have to outlive the process that serves it.
    /// </summary>
    internal static TestCommand In(string directory, params string[] words) => new(words)
    {
        Directory = directory,
        Pipes = Pipes.None,
        KillsOnDispose = false,
        Environment =
        {
            ["PATH"] = "/usr/bin:/bin:/usr/sbin:/sbin",
            ["DOTNET_ROOT"] = Path.GetDirectoryName(ThisBuild.Dotnet),
        },
    };
}
