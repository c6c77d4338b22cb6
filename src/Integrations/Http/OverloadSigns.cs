using System.Text;
using Ccr.Client;
using Ccr.Protocol;
using Polly.Timeout;

namespace Ccr.Http;

/// <summary>Distinguishes a service's timeouts and overload rejections from its other failures.</summary>
internal static class OverloadSigns
{
    /// <summary>
    /// The response header that names the overloaded service which has failed the branch. The managers pass that name
    /// on too, but the response can arrive first.
    /// </summary>
    public const string Header = "ccr-overloaded";

    /// <summary>The value for a branch that a conflict or a lost connection has failed, whatever the status.</summary>
    public const string OtherCause = "*";

    /// <summary>The value for a branch that is rolled back for a reason which only the managers pass on.</summary>
    public const string ReasonFollows = "?";

    /// <summary>True if the caller has stopped waiting.</summary>
    public static bool IsTimeout(Exception error) => TransientErrors.CausesOf(error).Any(
        static cause => cause is OperationCanceledException or TimeoutException or TimeoutRejectedException);

    /// <summary>The value of <see cref="Header"/> for a response from this branch, or null for none.</summary>
    public static string? ValueOf(BranchContext? branch) => branch switch
    {
        { OverloadedService: { } service } => ValueOf(service),
        { HasOtherCause: true } => OtherCause,
        { Stopped.IsCancellationRequested: true } => ReasonFollows,
        _ => null,
    };

    public static string? ValueOf(string? service) => service is null ? null : Uri.EscapeDataString(service);

    /// <summary>The service that a value of <see cref="Header"/> names, or null.</summary>
    public static string? ServiceIn(string? value) =>
        value is { Length: > 0 } and not (OtherCause or ReasonFollows)
        && Uri.UnescapeDataString(value) is var name
        && Encoding.UTF8.GetByteCount(name) <= Limits.ServerNameOctetsMax && name == Printable.Of(name)
            ? name
            : null;
}
