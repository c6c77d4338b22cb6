using System.Runtime.InteropServices;
using Ccr.Os;

namespace Ccr.Client;

/// <summary>
/// Tells ARTEMIS, if the process runs under it, that a restart from a checkpoint would take transaction state back. The
/// jacket then guards the process's connections (ccr_guard.h).
/// </summary>
internal static class CheckpointNotice
{
    private delegate void Notice();

    /// <summary>True if the process runs under ARTEMIS.</summary>
    internal static bool IsCheckpointed => Function != 0;

    private static nint Function => !Platform.IsWindows
        && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "jacket_note_ccr", out nint function)
            ? function
            : 0;

    internal static void Give()
    {
        if (Function is not 0 and nint function)
        {
            Marshal.GetDelegateForFunctionPointer<Notice>(function)();
        }
    }
}
