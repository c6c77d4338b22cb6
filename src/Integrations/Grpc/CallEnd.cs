using System.Globalization;
using Ccr.Client;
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
    public static RpcException Of(Refusal why, BranchContext? branch = null)
    {
        Metadata trailers = [];
        trailers.Add(CcrActionMiddleware.RefusedHeader, ((int)why.Code).ToString(CultureInfo.InvariantCulture));
        AddOverload(trailers, OverloadSigns.ValueOf(why.OverloadedService) ?? OverloadSigns.ValueOf(branch));
        return new RpcException(new Status(StatusOf(why.Code), why.Text), trailers);
    }

    /// <summary>Adds a value of <see cref="OverloadSigns.Header"/>, unless it is null.</summary>
    public static void AddOverload(Metadata trailers, string? value)
    {
        if (value is not null)
        {
            trailers.Add(OverloadSigns.Header, value);
        }
    }

    /// <summary>The HTTP status that stands for a failed call. A lost connection is 502.</summary>
    /// <remarks>Grpc.Net.Client reports 429, 502, 503 and 504 as Unavailable. Only its text has the number.</remarks>
    public static int HttpStatusOf(Status status) => status switch
    {
        { StatusCode: StatusCode.DeadlineExceeded or StatusCode.Cancelled } => 504,
        { DebugException: { } cause } => OverloadSigns.IsTimeout(cause) ? 504 : 502,
        { StatusCode: StatusCode.ResourceExhausted } => 429,
        { StatusCode: StatusCode.Unavailable } => status.Detail.Split("HTTP status code: ") is [_, string number]
            && int.TryParse(number, CultureInfo.InvariantCulture, out int code) ? code : 503,
        _ => 502,
    };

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
