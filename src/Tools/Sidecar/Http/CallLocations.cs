using Ccr.Client;
using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar;

/// <summary>Keeps a program that follows the header Location within its transaction.</summary>
/// <param name="services">The address of each service, by its name.</param>
internal sealed class CallLocations(IReadOnlyDictionary<string, string> services)
{
    private const string Header = "Location";

    private readonly (string Name, string Root)[] _roots =
        [.. services.Select(one => (one.Key, TextOf(new(one.Value)).TrimEnd('/')))];

    /// <summary>Makes an address within a service lead to the port for calls.</summary>
    /// <param name="call">The program's request.</param>
    /// <param name="service">The service that has responded.</param>
    /// <param name="address">Where the request was sent.</param>
    /// <param name="response">The response.</param>
    /// <exception cref="InvalidOperationException">A write is redirected to another server.</exception>
    public void Rewrite(HttpRequest call, string service, Uri address, HttpResponseMessage response)
    {
        if (!response.Headers.NonValidated.TryGetValues(Header, out var values))
        {
            return;
        }

        // Each character stands for one byte.
        string given = string.Concat(values.First().Select(one => one < 0x80 ? $"{one}" : $"%{(int)one:X2}"));
        bool isAbsolute = given.StartsWith("http", StringComparison.OrdinalIgnoreCase)
            && Uri.TryCreate(given, UriKind.Absolute, out _);
        _ = Uri.TryCreate(new Uri(address.OriginalString), given, out Uri? target);
        string? path = target is null ? null : PathOf(TextOf(target), service);
        if (path is null && (int)response.StatusCode is 301 or 302 or 303 or 307 or 308 && !HttpMessages.IsRead(call)
            && call.Headers[HttpMessages.TokenHeader] != HttpMessages.NoToken)
        {
            string place = target is null ? "an invalid address" : OutsideRequests.DestinationOf(target);
            throw new InvalidOperationException(
                $"The service {service} has redirected a write to {place}, where it would commit outside the "
                + "transaction. A redirect of a write must stay within an address of Ccr:Services.");
        }

        if (target is not null && (path is not null || !isAbsolute))
        {
            string origin = call.Headers.Host is [[_, ..] host]
                ? host
                : $"127.0.0.1:{call.HttpContext.Connection.LocalPort}";
            response.Headers.Remove(Header);
            response.Headers.TryAddWithoutValidation(
                Header, path is null ? target.AbsoluteUri : isAbsolute ? $"http://{origin}{path}" : path);
        }
    }

    private static string TextOf(Uri address) =>
        address.GetComponents(UriComponents.HttpRequestUrl | UriComponents.Fragment, UriFormat.UriEscaped);

    /// <summary>The longest address counts. Of equal ones, that of the responding service does.</summary>
    private string? PathOf(string target, string service) => _roots
        .Where(one => target.StartsWith(one.Root, StringComparison.Ordinal)
            && target.AsSpan(one.Root.Length) is [] or ['/' or '?' or '#', ..])
        .OrderByDescending(one => (one.Root.Length, one.Name == service))
        .Select(one => $"/{one.Name}{target[one.Root.Length..]}").FirstOrDefault();
}
