using System.Collections.Frozen;

namespace Ccr.Http;

/// <summary>The headers that belong to one connection, and that no proxy passes on (RFC 9110, 7.6.1).</summary>
internal static class HopHeaders
{
    private static readonly FrozenSet<string> Always = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "Connection", "HTTP2-Settings", "Keep-Alive", "Proxy-Connection", "TE", "Transfer-Encoding", "Upgrade");

    /// <param name="header">The header's name.</param>
    /// <param name="connection">The message's header Connection, which can name more.</param>
    public static bool Contains(string header, string? connection)
    {
        ReadOnlySpan<char> named = connection;
        foreach (Range one in named.Split(','))
        {
            if (named[one].Trim().Equals(header, StringComparison.OrdinalIgnoreCase))
            {
                return true;
            }
        }

        return Always.Contains(header);
    }
}
