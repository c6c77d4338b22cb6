using System.Runtime.InteropServices;

namespace Ccr.Client;

/// <summary>
/// Tells ARTEMIS, if the process runs under it, that a restart from a checkpoint would take transaction state back. The
/// jacket then guards the process's connections (ccr_guard.h).
/// </summary>
internal static class CheckpointNotice
{
    private delegate void Notice();

    internal static void Give()
    {
        if (OperatingSystem.IsLinux()
            && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "jacket_note_ccr", out nint function))
        {
            Marshal.GetDelegateForFunctionPointer<Notice>(function)();
        }
    }
}
