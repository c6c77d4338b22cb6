using System.Net;
using Ccr.Transport;

namespace Ccr.Services.Endpoints;

/// <summary>The setting Http, as people type it.</summary>
internal static class HttpAddress
{
    /// <summary>Reads ADDRESS:PORT, a URL, PORT (on loopback) or :PORT (on all interfaces).</summary>
    /// <exception cref="FormatException">It is none of them.</exception>
    public static IPEndPoint Parse(string typed)
    {
        string bare = typed.Trim().TrimEnd('/').ToLowerInvariant();
        bare = bare.Split("://") is ["http" or "https", var rest] ? rest : bare;
        bare = bare.Split(':') switch
        {
            [var port] => $"127.0.0.1:{port}",
            ["" or "*" or "+", var port] => $"0.0.0.0:{port}",
            _ => bare,
        };
        try
        {
            FrameAddress address = FrameAddress.Parse("tcp:" + bare);
            return new IPEndPoint(address.LiteralHost ?? throw new FormatException(), address.Port);
        }
        catch (FormatException)
        {
            throw new FormatException(
                $"Http is '{typed}': write an IP address of this machine and a port, such as 127.0.0.1:7480.");
        }
    }
}
