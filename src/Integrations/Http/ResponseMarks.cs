namespace Ccr.Http;

/// <summary>Who made a response, and whether another attempt of the same request could end differently.</summary>
internal enum ResponseKind
{
    /// <summary>
    /// The response is not known to come from the service. A gateway may have produced it after the service had done
    /// the work.
    /// </summary>
    Unknown,

    /// <summary>
    /// The service's response to this attempt only, such as a 401, a redirect or a rate limiter's 429.
    /// </summary>
    Provisional,

    /// <summary>The service's response, which holds for every attempt.</summary>
    Final,
}

/// <summary>
/// The headers by which a caller distinguishes a service's responses from a gateway's (docs/internals/WIRE.md).
/// </summary>
internal static class ResponseMarks
{
    /// <summary>The response header that only the service sets.</summary>
    public const string Header = "ccr-response";

    /// <summary>The request header that counts the attempts of one request, from 1.</summary>
    public const string AttemptHeader = "ccr-attempt";

    /// <summary>
    /// A service that marks its responses lists this value among its addresses, which managers pass on.
    /// </summary>
    public const string Announcement = "marks:1";

    private const string Final = "final", Provisional = "provisional";

    /// <summary>The value of <see cref="Header"/>; null for none.</summary>
    public static string? ValueOf(ResponseKind kind) => kind switch
    {
        ResponseKind.Final => Final,
        ResponseKind.Provisional => Provisional,
        _ => null,
    };

    public static ResponseKind KindOf(string? value) => value switch
    {
        Final => ResponseKind.Final,
        Provisional => ResponseKind.Provisional,
        _ => ResponseKind.Unknown,
    };

    /// <summary>
    /// Classifies a response by its status, if it lacks the header and the service does not require that. A service
    /// rolls back at status 500 or above.
    /// </summary>
    public static ResponseKind KindOfUnmarked(int status) => status switch
    {
        408 or 499 or >= 500 => ResponseKind.Unknown,
        401 or 403 or 429 => ResponseKind.Provisional,
        _ => ResponseKind.Final,
    };
}
