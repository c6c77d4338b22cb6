using System.Runtime.InteropServices;

namespace Ccr.Os;

/// <summary>Why the system refused something, as far as callers tell reasons apart.</summary>
internal enum Problem
{
    /// <summary>It did not refuse.</summary>
    None,

    /// <summary>There is nothing of that name.</summary>
    Missing,

    /// <summary>There is something of that name already.</summary>
    Taken,

    /// <summary>The name is that of a symbolic link, which is not followed.</summary>
    Link,

    /// <summary>The name is not that of a folder.</summary>
    NoFolder,

    /// <summary>The name is that of a folder, a pipe or a device, which cannot be opened as a file.</summary>
    NoFile,

    /// <summary>This user may not, or nobody may: the file system is mounted for reading alone.</summary>
    Denied,

    /// <summary>Windows: another program has it open, and keeps others out meanwhile.</summary>
    InUse,

    /// <summary>This process, or the system, has too many files open.</summary>
    TooManyOpen,

    /// <summary>The file system knows no such thing.</summary>
    Unknown,

    /// <summary>Anything else.</summary>
    Other,
}

/// <summary>How a call of the operating system ended: its own number, 0 where nothing went wrong.</summary>
internal readonly record struct SystemError(int Number)
{
    /// <summary>Of this thread's last call, which failed.</summary>
    internal static SystemError Last => new(Marshal.GetLastPInvokeError());

    /// <summary>Another process holds the lock: that may pass.</summary>
    internal static SystemError Held =>
        new(Platform.IsWindows ? Win32.HeldByAnother : Libc.HeldByAnother);

    /// <summary>What that means to a caller.</summary>
    internal Problem Problem => Platform.IsWindows ? Win32.ProblemOf(Number) : Libc.ProblemOf(Number);

    /// <summary>For people, in the system's words.</summary>
    internal string Text => Marshal.GetPInvokeErrorMessage(Number).TrimEnd().TrimEnd('.');

    /// <summary>The error that an exception was made of.</summary>
    internal static SystemError Of(IOException failure) =>
        new(Platform.IsWindows ? failure.HResult & 0xFFFF : failure.HResult); // above them: "of Windows"

    /// <summary>"WHAT: no space left on device (error 28)."</summary>
    internal IOException As(string what) =>
        new($"{what}: {Text} (error {Number}).", Number);
}
