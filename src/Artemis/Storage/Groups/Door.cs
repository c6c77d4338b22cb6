using System.Globalization;
using System.Net;

namespace Ccr.Artemis;

/// <summary>
/// The setting for a door: a TCP proxy between a group and the outside. It holds the program's output until a
/// checkpoint that covers it has committed (output commit), and replays input after a restart.
/// </summary>
/// <param name="LeadsIn">True for an inbound door, false for an outbound one.</param>
/// <param name="Host">
/// The address that an inbound door listens on, or the host that an outbound door connects to.
/// </param>
/// <param name="Port">The port outside the group.</param>
/// <param name="InnerPort">The port on the loopback interface of the group's network.</param>
internal sealed record Door(bool LeadsIn, string Host, int Port, int InnerPort)
{
    /// <summary>
    /// Parses "LISTEN=TARGET", where one side has the group's name as its host: "0.0.0.0:443=shop:8443" is inbound,
    /// "shop:5432=db.example:5432" outbound. A bare port means any address on the left, and the group on the right.
    /// </summary>
    /// <exception cref="FormatException">The text is not valid.</exception>
    public static Door Parse(string text, string group)
    {
        ArgumentNullException.ThrowIfNull(text);
        string[] sides = text.Split('=', StringSplitOptions.TrimEntries);
        if (sides.Length != 2 || SideOf(sides[0], "*") is not { } from || SideOf(sides[1], group) is not { } to
            || IsGroup(from.Host) == IsGroup(to.Host))
        {
            throw new FormatException(
                $"'{text}' is not a valid door. Use 0.0.0.0:443={group}:8443 for an inbound door, or "
                + $"{group}:5432=db.example:5432 for an outbound one. Ports range from 1 to 65535.");
        }

        return IsGroup(to.Host)
            ? new Door(true, ListenedAt(from.Host).ToString(), from.Port, to.Port)
            : new Door(false, to.Host, to.Port, from.Port);

        bool IsGroup(string host) => host.Equals(group, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Formats the door as <see cref="Parse"/> reads it.</summary>
    public string Words(string group)
    {
        string outside = Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
        return LeadsIn ? $"{outside}={group}:{InnerPort}" : $"{group}:{InnerPort}={outside}";
    }

    private static (string Host, int Port)? SideOf(string side, string otherwise)
    {
        int colon = side.LastIndexOf(':');
        string host = colon <= 0 ? otherwise : side[..colon].Trim().Trim('[', ']');
        return ushort.TryParse(side.AsSpan(colon + 1).Trim(), NumberStyles.None, CultureInfo.InvariantCulture,
            out ushort port) && port > 0 && (host == "*" || Uri.CheckHostName(host) != UriHostNameType.Unknown)
            ? (host, port)
            : null;
    }

    private static IPAddress ListenedAt(string host) =>
        host == "*" ? IPAddress.Any
        : host.Equals("localhost", StringComparison.OrdinalIgnoreCase) ? IPAddress.Loopback
        : IPAddress.TryParse(host, out IPAddress? address) ? address
        : throw new FormatException(
            $"A door listens on an IP address, and '{host}' is a host name. Use 0.0.0.0 for all addresses of this "
            + "machine.");
}
