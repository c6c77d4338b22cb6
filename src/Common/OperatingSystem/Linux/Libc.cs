using System.Runtime.InteropServices;

namespace Ccr.Os;

/// <summary>
/// The C library of Linux, as far as the base library does not do it: each call is imported here, once. Whether one
/// succeeded is told by the value that it returned alone.
/// </summary>
internal static partial class Libc
{
    internal const int NoMoreData = 6; // ENXIO

    /// <summary>The number of the error of this thread's last call.</summary>
    internal static int LastError => Marshal.GetLastPInvokeError();

    /// <summary>The last call was interrupted by a signal and did nothing: it is made again.</summary>
    internal static bool WasInterrupted => LastError == 4; // EINTR

    /// <summary>"WHAT: no space left on device (error 28)."</summary>
    internal static IOException Error(string what, int error) => new SystemError(error).As(what);

    /// <summary>What an error means to a caller. The numbers are the same on x86-64 and arm64.</summary>
    internal static Problem ProblemOf(int error) => error switch
    {
        0 => Problem.None,
        2 => Problem.Missing, // ENOENT
        17 => Problem.Taken, // EEXIST
        40 => Problem.Link, // ELOOP
        20 => Problem.NoFolder, // ENOTDIR
        21 or NoMoreData => Problem.NoFile, // EISDIR; ENXIO: a pipe that nobody reads, a device that is not there
        13 or 30 => Problem.Denied, // EACCES, EROFS
        23 or 24 => Problem.TooManyOpen, // ENFILE, EMFILE
        22 or 38 or 95 => Problem.Unknown, // EINVAL, ENOSYS, EOPNOTSUPP
        _ => Problem.Other,
    };

    /// <summary>
    /// Calls what reports errors once: the first call of an import may report another call's error (measured), so those
    /// first calls are made here, where nobody looks at it.
    /// </summary>
    internal static void Bind()
    {
        Marshal.PrelinkAll(typeof(Libc));
        _ = openat(AtFdCwd, "", OpenReadOnly, 0);
        _ = mkdirat(AtFdCwd, "", 0);
        _ = unlinkat(AtFdCwd, "", 0);
        _ = renameat2(AtFdCwd, "", AtFdCwd, "", 0);
        _ = renameat2(AtFdCwd, "", AtFdCwd, "", RenameNoReplace);
        _ = linkat(AtFdCwd, "", AtFdCwd, "", 0);
        _ = faccessat(AtFdCwd, "", 0, 0);
        Span<byte> stat = stackalloc byte[StatxOctets];
        _ = statx(AtFdCwd, "", 0, 0, ref stat[0]);
    }
}
