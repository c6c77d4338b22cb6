using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;

namespace Ccr.Http.Tests;

/// <summary>
/// Passes HTTP/1.1 requests without a body on to a service. It keeps the first answers back and closes the caller's
/// connection instead, as a load balancer does that is reloaded.
/// </summary>
internal sealed partial class ForgetfulProxy(Uri service, int answersLost)
    : TcpProxy(new DnsEndPoint(service.Host, service.Port))
{
    private readonly ConcurrentDictionary<Connection, string> _incomplete = [];
    private int _toLose = answersLost;
    private int _passed;

    public Uri Address => new($"http://127.0.0.1:{Port}");

    /// <summary>How many requests the service was sent.</summary>
    public int Passed => Volatile.Read(ref _passed);

    protected override async Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
    {
        _incomplete.TryRemove(connection, out string? start);
        string message = start + Encoding.Latin1.GetString(data.Span);
        if (!(isRequest ? message.EndsWith("\r\n\r\n", StringComparison.Ordinal) : IsWhole(message)))
        {
            _incomplete[connection] = message;
            return;
        }

        if (!isRequest && Interlocked.Decrement(ref _toLose) >= 0)
        {
            throw new IOException("The response is lost.");
        }

        Interlocked.Add(ref _passed, isRequest ? 1 : 0);
        await base.SendAsync(connection, isRequest, Encoding.Latin1.GetBytes(message));
    }

    private static bool IsWhole(string answer)
    {
        int body = answer.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 4;
        Match length = ContentLength().Match(answer);
        return body >= 4 && (length.Success
            ? answer.Length - body >= int.Parse(length.Groups[1].Value, CultureInfo.InvariantCulture)
            : answer.EndsWith("0\r\n\r\n", StringComparison.Ordinal));
    }

    [GeneratedRegex(@"\r\nContent-Length: (\d+)\r\n", RegexOptions.IgnoreCase)]
    private static partial Regex ContentLength();
}
