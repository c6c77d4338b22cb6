using System.Globalization;
using Ccr.Http;
using Ccr.Protocol.Messages;
using Grpc.Core;
using Status = Grpc.Core.Status;

namespace Ccr.Grpc;

/// <summary>What the status and the trailers of a call say about its action.</summary>
internal static class CallEnd
{
    /// <summary>
    /// The trailer by which the service says what became of the call's work. A status alone cannot: proxies and the
    /// caller's own library make up statuses, too.
    /// </summary>
    public const string Trailer = "ccr-work";

    /// <summary>The work is in the branch.</summary>
    public const string Joined = "joined";

    /// <summary>The work failed, and the service has given its branch up.</summary>
    public const string GivenUp = "given-up";

    /// <summary>True for an answer after which the caller decides, as after a status of HTTP below 500.</summary>
    public static bool IsAnswer(StatusCode code) => code is StatusCode.OK or StatusCode.InvalidArgument
        or StatusCode.NotFound or StatusCode.AlreadyExists or StatusCode.FailedPrecondition or StatusCode.OutOfRange
        or StatusCode.PermissionDenied or StatusCode.Unauthenticated;

    /// <summary>The end of a call that the service does not work at.</summary>
    public static RpcException Of(Refusal why) => new(
        new Status(StatusOf(why.Code), why.Text),
        new Metadata { { CcrActionMiddleware.RefusedHeader, ((int)why.Code).ToString(CultureInfo.InvariantCulture) } });

    /// <summary>Reads what <see cref="Of"/> writes; null for any other end.</summary>
    public static Refusal? RefusalOf(RpcException end) => int.TryParse(
        end.Trailers.GetValue(CcrActionMiddleware.RefusedHeader), NumberStyles.None, CultureInfo.InvariantCulture,
        out int code)
        ? new Refusal((RefusalCode)code, end.Status.Detail)
        : null;

    private static StatusCode StatusOf(RefusalCode code) => code switch
    {
        RefusalCode.ProtocolError => StatusCode.InvalidArgument,
        RefusalCode.NotPermitted => StatusCode.PermissionDenied,
        RefusalCode.NoSuchServer => StatusCode.FailedPrecondition,
        RefusalCode.Stopping => StatusCode.Unavailable,
        _ => StatusCode.Aborted,
    };
}
