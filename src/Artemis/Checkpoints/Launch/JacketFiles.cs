using System.Diagnostics;
using System.Globalization;

namespace Ccr.Artemis;

/// <summary>Starts programs with the jacket, the native library that saves and restores them.</summary>
public static class JacketFiles
{
    // From a project reference; from the package; from the package, in a program that is built for linux-x64 alone.
    private static readonly string Folder = new[] { "jacket", "runtimes/linux-x64/native", "" }
        .Select(place => Path.Combine(AppContext.BaseDirectory, place))
        .FirstOrDefault(folder => File.Exists(Path.Combine(folder, "jacket-run")))
        ?? Path.Combine(AppContext.BaseDirectory, "jacket");

    /// <summary>The path of the launcher, jacket-run.</summary>
    internal static string Launcher => Path.Combine(Folder, "jacket-run");

    /// <summary>The path of the library that is preloaded into the program.</summary>
    internal static string Library => Path.Combine(Folder, "libjacket.so");

    /// <summary>Returns why no program can be checkpointed on this machine, or null.</summary>
    public static string? Complaint()
    {
        if (SupportedSystem.Problem is { } problem)
        {
            return problem;
        }

        return File.Exists(Launcher) && File.Exists(Library)
            ? null
            : $"The jacket, which is written in C, is not in '{Folder}'. On a system with glibc 2.35 or later (Debian "
                + "12, Ubuntu 22.04), install a C compiler (apt-get install gcc make libc6-dev) and build Ccr again.";
    }

    /// <summary>Starts a program with the jacket. It inherits the standard streams of this process.</summary>
    public static Process Run(GroupFolder group, IReadOnlyList<string> command)
    {
        ArgumentNullException.ThrowIfNull(group);
        ArgumentNullException.ThrowIfNull(command);
        SupportedSystem.Require();
        return Start([.. RunArguments(group), "--", .. command]);
    }

    /// <summary>
    /// Starts the process that restores a checkpoint. Call it from <see cref="RestartRequest.Launch"/>.
    /// </summary>
    internal static Process Restart(GroupFolder group, RestartLaunch launch)
    {
        ArgumentNullException.ThrowIfNull(group);
        ArgumentNullException.ThrowIfNull(launch);
        SupportedSystem.Require();
        return Start(RestartArguments(group, launch));
    }

    /// <param name="group">The group.</param>
    /// <param name="library">A library that is not the installed one.</param>
    internal static string[] RunArguments(GroupFolder group, string? library = null) =>
        ["run", .. Common(group, PinnedJacket.Put(group, library ?? Library))];

    internal static string[] RestartArguments(GroupFolder group, RestartLaunch launch) =>
    [
        "restart", .. Common(group, launch.Library ?? new PinnedJacket(Library, Library)), "--monotonic-ns",
        launch.MonotonicNs.ToString(CultureInfo.InvariantCulture),
        .. launch.IsGroup ? ["--processes", "several"] : Array.Empty<string>(),
        .. launch.HostName is { } name ? ["--host-name", name] : Array.Empty<string>(),
        .. launch.UsesRestorer ? ["--start", "restorer"] : Array.Empty<string>(),
    ];

    private static string[] Common(GroupFolder group, PinnedJacket library) =>
    [
        "--socket", group.Socket, "--member", group.Name, "--library", library.File, "--library-at", library.SeenAs,
        "--launch", group.LaunchRecord, .. OptionsOf(GroupSettings.Read(group)),
    ];

    private static string[] OptionsOf(GroupSettings? settings) =>
        [.. NetworkOf(settings), .. settings?.Node is { } node ? ["--node", node] : Array.Empty<string>()];

    private static string[] NetworkOf(GroupSettings? settings) =>
        settings is { HasOwnNetwork: true }
            ? [
                "--network", settings.Doors.Count > 0 ? "doors" : "own", "--part", $"{settings.OwnHost}",
                .. settings.Doors.Where(door => !door.LeadsIn).SelectMany(
                    door => (string[])["--outbound", $"{door.InnerPort},{door.Port},{door.Host}"]),
            ]
            : [];

    internal static Process Start(string[] arguments, bool hasOwnStreams = false)
    {
        // NuGet lets only the user who unpacks a package execute its files. The loader needs only to read them.
        bool forAll = !OperatingSystem.IsLinux() || File.GetUnixFileMode(Launcher).HasFlag(UnixFileMode.OtherExecute);
        ProcessStartInfo start =
            forAll ? new(Launcher, arguments) : new("/lib64/ld-linux-x86-64.so.2", [Launcher, .. arguments]);
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = hasOwnStreams;
        return Process.Start(start) ?? throw new IOException($"'{Launcher}' could not be started.");
    }
}

/// <summary>The arguments for <see cref="JacketFiles.Restart"/>, as a restart has prepared them.</summary>
/// <param name="Number">The checkpoint's number.</param>
/// <param name="MonotonicNs">
/// The value of CLOCK_MONOTONIC at the checkpoint. The program's clock continues from it.
/// </param>
internal sealed record RestartLaunch(long Number, ulong MonotonicNs)
{
    /// <summary>The library that the program had loaded then; null: the installed one.</summary>
    internal PinnedJacket? Library { get; init; }

    /// <summary>The host name that the program had then, or null if the checkpoint lacks it.</summary>
    internal string? HostName { get; init; }

    /// <summary>True for a checkpoint of several processes, which the library creates.</summary>
    internal bool IsGroup { get; init; }

    /// <summary>False for a jacket of release 0.2.0 or earlier, which needs the executable and the loader.</summary>
    internal bool UsesRestorer { get; init; }
}
