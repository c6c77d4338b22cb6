using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>The jacket's C part, as the build has put it beside this assembly.</summary>
public static class JacketFiles
{
    // From a project reference; from the package; from the package, in a program that is built for linux-x64 alone.
    private static readonly string Folder = new[] { "jacket", "runtimes/linux-x64/native", "" }
        .Select(place => Path.Combine(AppContext.BaseDirectory, place))
        .FirstOrDefault(folder => File.Exists(Path.Combine(folder, "jacket-run")))
        ?? Path.Combine(AppContext.BaseDirectory, "jacket");

    /// <summary>The launcher.</summary>
    public static string Launcher => Path.Combine(Folder, "jacket-run");

    /// <summary>The library that is loaded before the C library.</summary>
    public static string Library => Path.Combine(Folder, "libjacket.so");

    /// <summary>Why no program can be run under the jacket here, or null.</summary>
    public static string? Complaint()
    {
        if (!OperatingSystem.IsLinux() || RuntimeInformation.ProcessArchitecture != Architecture.X64)
        {
            return "The jacket is for Linux on x86-64: run the program on such a machine.";
        }

        return File.Exists(Launcher) && File.Exists(Library)
            ? null
            : $"The jacket, which is written in C, is not in '{Folder}': on a system with glibc 2.35 or later (Debian "
                + "12, Ubuntu 22.04) install its compiler (apt-get install gcc make libc6-dev), and build Ccr again.";
    }

    /// <summary>Starts a program under the jacket; standard input, output and error are this process' own.</summary>
    public static Process Run(GroupFolder group, IReadOnlyList<string> command)
    {
        ArgumentNullException.ThrowIfNull(group);
        ArgumentNullException.ThrowIfNull(command);
        return Start([.. RunArguments(group), "--", .. command]);
    }

    /// <summary>Starts it again as it was, to be built anew from a plan.</summary>
    public static Process Restart(GroupFolder group, RestartLaunch launch)
    {
        ArgumentNullException.ThrowIfNull(group);
        ArgumentNullException.ThrowIfNull(launch);
        return Start(RestartArguments(group, launch));
    }

    /// <param name="group">The group.</param>
    /// <param name="library">A library that is not the installed one.</param>
    internal static string[] RunArguments(GroupFolder group, string? library = null) =>
        ["run", .. Common(group, WornLibrary.Put(group, library ?? Library))];

    internal static string[] RestartArguments(GroupFolder group, RestartLaunch launch) =>
    [
        "restart", .. Common(group, launch.Library ?? new WornLibrary(Library, Library)), "--monotonic-ns",
        launch.MonotonicNs.ToString(CultureInfo.InvariantCulture),
        .. launch.IsGroup ? ["--processes", "several"] : Array.Empty<string>(),
    ];

    private static string[] Common(GroupFolder group, WornLibrary library) =>
    [
        "--socket", group.Socket, "--member", group.Name, "--library", library.File, "--library-at", library.SeenAs,
        "--launch", group.LaunchRecord, .. NetworkOf(GroupSettings.Read(group)),
    ];

    private static string[] NetworkOf(GroupSettings? settings) =>
        settings is { HasOwnNetwork: true }
            ? ["--network", settings.Doors.Count > 0 ? "doors" : "own", "--part", $"{settings.OwnHost}"]
            : [];

    internal static Process Start(string[] arguments)
    {
        // NuGet lets only the user who unpacks a package execute its files. The loader needs only to read them.
        bool forAll = !OperatingSystem.IsLinux() || File.GetUnixFileMode(Launcher).HasFlag(UnixFileMode.OtherExecute);
        ProcessStartInfo start =
            forAll ? new(Launcher, arguments) : new("/lib64/ld-linux-x86-64.so.2", [Launcher, .. arguments]);
        return Process.Start(start) ?? throw new IOException($"'{Launcher}' could not be started.");
    }
}

/// <summary>What a restart has to be told beside the launch record.</summary>
/// <param name="Number">The checkpoint.</param>
/// <param name="MonotonicNs">Its CLOCK_MONOTONIC, from which the program's goes on.</param>
public sealed record RestartLaunch(long Number, ulong MonotonicNs)
{
    /// <summary>The library that the program wore then; null: the installed one.</summary>
    internal WornLibrary? Library { get; init; }

    /// <summary>True when the checkpoint is a cut: the library makes its processes.</summary>
    internal bool IsGroup { get; init; }
}
