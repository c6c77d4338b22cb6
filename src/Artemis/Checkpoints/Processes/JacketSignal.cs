namespace Ccr.Artemis;

/// <summary>
/// Sends the signal that makes a jacket read its socket, before a checkpoint or to make it reconnect. It is withheld
/// from a process without a jacket, which it would kill, and from one with a seccomp filter, which might kill the
/// handler.
/// </summary>
internal static class JacketSignal
{
    /// <summary>Sends it; false: there is no such process, or it would be its end.</summary>
    /// <remarks>
    /// A signal for the process wakes its main thread, and another thread may then take it. The main thread's wait
    /// would fail with EINTR, and no handler could hide that. So the main thread gets the signal, if it can take it.
    /// </remarks>
    internal static bool Send(int pid) =>
        ProcessStatus.Read($"/proc/{pid}") is { } status && IsTakenBy(pid, status)
        && (status.HasEnded || status.Blocks(JacketProtocol.JacketSignal)
            ? Libc.kill(pid, JacketProtocol.JacketSignal)
            : Libc.tgkill(pid, pid, JacketProtocol.JacketSignal)) == 0;

    /// <summary>Whether the process catches the signal, or blocks it on its way to a handler.</summary>
    private static bool IsTakenBy(int pid, ProcessStatus status) =>
        (status.Catches(JacketProtocol.JacketSignal) || status.Blocks(JacketProtocol.JacketSignal))
        && status.Filters <= SandboxCheck.HarmlessFilters(pid, status, SandboxCheck.InheritedFilters);
}
