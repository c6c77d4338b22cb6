namespace Ccr.Artemis.Processes.Support;

/// <summary>For tests of recent kernel features.</summary>
internal static class Kernel
{
    /// <summary>Skips the running test on an older kernel.</summary>
    internal static void Require(int major, int minor)
    {
        if (Environment.OSVersion.Version < new Version(major, minor))
        {
            throw new MissingPrerequisiteException($"Linux {major}.{minor}", "boot a newer kernel");
        }
    }
}
