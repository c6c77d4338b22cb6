using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;

namespace Ccr.Http.Tests;

/// <summary>
/// Passes HTTP/1.1 requests without a body on to a service. It keeps the first answers back and closes the caller's
/// connection instead, as a load balancer does that is reloaded.
/// </summary>
internal sealed partial class ForgetfulProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Uri _service;
    private int _toLose;
    private int _passed;

    private ForgetfulProxy(Uri service, int answersLost)
    {
        _service = service;
        _toLose = answersLost;
    }

    public Uri Address => new($"http://{_listener.LocalEndpoint}");

    /// <summary>How many requests the service was sent.</summary>
    public int Passed => Volatile.Read(ref _passed);

    public static ForgetfulProxy Start(Uri service, int answersLost)
    {
        ForgetfulProxy proxy = new(service, answersLost);
        proxy._listener.Start();
        _ = proxy.AcceptAsync();
        return proxy;
    }

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        while (true)
        {
            try
            {
                _ = ServeAsync(await _listener.AcceptSocketAsync());
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    private async Task ServeAsync(Socket caller)
    {
        using Socket service = new(SocketType.Stream, ProtocolType.Tcp);
        using (caller)
        {
            await service.ConnectAsync(_service.Host, _service.Port);
            while (await ReadAsync(caller, text => text.EndsWith("\r\n\r\n", StringComparison.Ordinal)) is { } request)
            {
                Interlocked.Increment(ref _passed);
                await service.SendAsync(Encoding.Latin1.GetBytes(request));
                string? answer = await ReadAsync(service, IsWhole);
                if (answer is null || Interlocked.Decrement(ref _toLose) >= 0)
                {
                    return;
                }

                await caller.SendAsync(Encoding.Latin1.GetBytes(answer));
            }
        }
    }

    private static async Task<string?> ReadAsync(Socket socket, Predicate<string> isWhole)
    {
        byte[] part = new byte[65_536];
        StringBuilder text = new();
        do
        {
            int count = await socket.ReceiveAsync(part);
            if (count == 0)
            {
                return null;
            }

            text.Append(Encoding.Latin1.GetString(part, 0, count));
        }
        while (!isWhole(text.ToString()));
        return text.ToString();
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
