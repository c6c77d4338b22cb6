using Ccr.Protocol.Names;

namespace Ccr.Services.Hosting;

/// <summary>A peer as a user writes it: NAME=HOST:PORT.</summary>
internal static class PeerArgument
{
    /// <summary>Reads one.</summary>
    /// <exception cref="ArgumentException">It is none; the message says what one looks like.</exception>
    public static (string Node, string Address) Parse(string text)
    {
        int equals = text.IndexOf('=', StringComparison.Ordinal);
        string address = text[(equals + 1)..].Trim();
        int colon = address.LastIndexOf(':');
        if (equals <= 0 || colon <= 0 || !ushort.TryParse(address.AsSpan(colon + 1), out ushort port) || port == 0)
        {
            throw new ArgumentException(
                $"'{text}' is not a valid peer: write NAME=HOST:PORT, for example osaka=127.0.0.1:7402.");
        }

        return (NodeName.Parse(text[..equals].Trim()).Value, address);
    }
}
