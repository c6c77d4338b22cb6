using System.Net.Sockets;
using Ccr.AtomicActions.Contract;
using Microsoft.Extensions.Options;

namespace Ccr.Services.Hosting;

/// <summary>The rule for exit codes: whoever starts services again does so only for what can pass by itself.</summary>
internal static class Failures
{
    private const int OwnWords = unchecked((int)0x80131620); // COR_E_IO: an IOException that was given a text alone

    /// <summary>False when the service would fail in the same way until somebody corrects something.</summary>
    public static bool CanPass(Exception failure) => failure switch
    {
        AggregateException { InnerExceptions: [_, ..] all } => all.All(CanPass),
        ArgumentException or FormatException or OptionsValidationException or UnauthorizedAccessException
            or NotSupportedException or SocketException { SocketErrorCode: SocketError.AccessDenied } => false,
        InvalidOperationException { InnerException: FormatException } => false, // a setting that cannot be read
        LogFailedException or IOException when failure.InnerException is { } cause => CanPass(cause),
        // Ours without a cause names what somebody has to correct; what the system said has its number.
        LogFailedException or IOException { HResult: OwnWords } => false,
        _ => true,
    };
}
