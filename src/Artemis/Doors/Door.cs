using System.Globalization;
using System.Net;

namespace Ccr.Artemis;

/// <summary>
/// A way for TCP connections between a group and the outside. What the program says through it leaves when a checkpoint
/// that covers it is committed; what it was told since is told again after a restart.
/// </summary>
/// <param name="LeadsIn">True: the outside calls the program. False: the program calls the outside.</param>
/// <param name="Host">Outside: the address that is listened at, or the machine that is called.</param>
/// <param name="Port">Outside.</param>
/// <param name="InnerPort">On the loopback of the group's network.</param>
public sealed record Door(bool LeadsIn, string Host, int Port, int InnerPort)
{
    /// <summary>
    /// Reads "LISTEN=TARGET", where one side has the group's name for its host: "0.0.0.0:443=shop:8443" leads in,
    /// "shop:5432=db.example:5432" out. A side that is only a port is any address on the left, the group on the right.
    /// </summary>
    /// <exception cref="FormatException">It is something else; the message is a sentence.</exception>
    public static Door Parse(string text, string group)
    {
        ArgumentNullException.ThrowIfNull(text);
        string[] sides = text.Split('=', StringSplitOptions.TrimEntries);
        if (sides.Length != 2 || SideOf(sides[0], "*") is not { } from || SideOf(sides[1], group) is not { } to
            || IsGroup(from.Host) == IsGroup(to.Host))
        {
            throw new FormatException(
                $"'{text}' is no door: write 0.0.0.0:443={group}:8443 for one that leads in, or "
                + $"{group}:5432=db.example:5432 for one that leads out. Ports are from 1 to 65535.");
        }

        return IsGroup(to.Host)
            ? new Door(true, ListenedAt(from.Host).ToString(), from.Port, to.Port)
            : new Door(false, to.Host, to.Port, from.Port);

        bool IsGroup(string host) => host.Equals(group, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>As <see cref="Parse"/> reads it.</summary>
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
            $"A door listens at an address, and '{host}' is a name: write 0.0.0.0 for all addresses of this machine.");
}
