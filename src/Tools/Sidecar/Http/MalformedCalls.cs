using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.Sidecar;

/// <summary>
/// Fails the transaction of a call that Kestrel rejects, as for a space in its path. Kestrel's 4xx looks like the
/// service's own, after which a program may commit.
/// </summary>
internal sealed partial class MalformedCalls(OpenAttempts attempts) : IObserver<KeyValuePair<string, object?>>
{
    /// <summary>Kestrel reports this before it responds.</summary>
    public const string Event = "Microsoft.AspNetCore.Server.Kestrel.BadRequest";

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is not { Key: Event, Value: IFeatureCollection features }
            || features.Get<IHttpResponseFeature>() is not { HasStarted: false } response)
        {
            return;
        }

        string? token = features.Get<IHttpRequestFeature>()?.Headers[HttpMessages.TokenHeader];
        attempts.Find(token ?? UnparsedToken(features))?.Fail(
            $"A call was not sent, because it is not valid HTTP or is above a limit (status {response.StatusCode}). "
            + "Percent-encode its path and its query.");
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }

    /// <summary>Kestrel has stopped at the mistake, so the later headers are still in its input.</summary>
    private static string? UnparsedToken(IFeatureCollection features) =>
        TokenLine().Match(Encoding.Latin1.GetString(features.GetRequiredFeature<WatchedInput>().Current))
            is { Success: true } line ? line.Groups[1].Value : null;

    [GeneratedRegex($@"^{HttpMessages.TokenHeader}:[ \t]*(\w+)", RegexOptions.IgnoreCase | RegexOptions.Multiline)]
    private static partial Regex TokenLine();
}
