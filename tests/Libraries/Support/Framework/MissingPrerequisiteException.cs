namespace Ccr.TestSupport;

/// <summary>Thrown in a test or its fixture, this reports the test as skipped.</summary>
public sealed class MissingPrerequisiteException : Exception
{
    /// <summary>The start of the reason for every test that cannot run with the portable code.</summary>
    public const string NeedsLinux = "needs Linux";

    /// <summary>The machine lacks something that can be added.</summary>
    /// <param name="what">What the machine lacks.</param>
    /// <param name="command">The command that would enable the test.</param>
    public MissingPrerequisiteException(string what, string command)
        : base($"Needs {what}: {command}")
    {
    }

    private MissingPrerequisiteException(string reason)
        : base(reason)
    {
    }

    /// <summary>The test cannot run on this system.</summary>
    /// <param name="purpose">What it needs Linux for, if the test's name does not say that.</param>
    public static MissingPrerequisiteException ForLinux(string? purpose = null) =>
        new(purpose is null ? NeedsLinux : $"{NeedsLinux} for {purpose}");
}
