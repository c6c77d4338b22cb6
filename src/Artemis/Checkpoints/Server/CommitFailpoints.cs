namespace Ccr.Artemis;

/// <summary>
/// Lets a test hold a primary or a backup at a step of a direct commit, and kill something meanwhile. If the directory
/// in CCR_FAILPOINT_DIRECTORY has a file with the step's name, that is renamed to "held". The commit continues when the
/// file is gone.
/// </summary>
internal static class CommitFailpoints
{
    internal const string Variable = "CCR_FAILPOINT_DIRECTORY";
    internal const string Held = "held";

    /// <summary>The checkpoint was sent or received, and is not written yet.</summary>
    internal const string BeforeFlush = "before-flush";

    internal const string AfterFlush = "after-flush";

    /// <summary>The backup has acknowledged the checkpoint, or the primary has told the door.</summary>
    internal const string AfterSend = "after-send";

    private static readonly string? Root = Environment.GetEnvironmentVariable(Variable);

    internal static void Pass(string step)
    {
        if (Root is not null && File.Exists(Path.Combine(Root, step)))
        {
            File.Move(Path.Combine(Root, step), Path.Combine(Root, Held));
            SpinWait.SpinUntil(static () => !File.Exists(Path.Combine(Root, Held)));
        }
    }
}
