using System.Runtime.CompilerServices;

namespace Ccr.Common.Utilities;

/// <summary>
/// With <see cref="Setting"/>, code after a socket's await runs on the thread that polls many sockets. A blocking call
/// there waits for a response that only this thread could deliver. So Ccr leaves that thread before it blocks, and
/// before it returns to code that may end a TransactionScope (ADR 0028).
/// </summary>
internal static class SocketThread
{
    public const string Setting = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";

    private static readonly bool IsInline = Environment.GetEnvironmentVariable(Setting) == "1";

    public static bool IsCurrent => IsInline && Thread.CurrentThread.Name == ".NET Sockets";

    /// <summary>Continues in the thread pool if this is such a thread, and otherwise at once.</summary>
    public static ConfiguredTaskAwaitable LeaveAsync() =>
        Task.CompletedTask.ConfigureAwait(IsCurrent ? ConfigureAwaitOptions.ForceYielding : ConfigureAwaitOptions.None);
}
