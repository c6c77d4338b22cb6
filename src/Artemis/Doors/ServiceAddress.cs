using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>
/// An IP address that goes with a group from machine to machine. It is put on the interface whose network holds it, and
/// the neighbours are told. That needs the rights CAP_NET_ADMIN and CAP_NET_RAW.
/// </summary>
public sealed class ServiceAddress
{
    private readonly IPAddress _address;
    private NetworkInterface? _interface;
    private bool _isAdded;

    private ServiceAddress(IPAddress address) => _address = address;

    private bool IsSix => _address.AddressFamily == AddressFamily.InterNetworkV6;

    /// <summary>Reads "10.0.0.9" or "2001:db8::9"; the length of a prefix behind it does not matter.</summary>
    /// <exception cref="FormatException">It is something else; the message is a sentence.</exception>
    public static ServiceAddress Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        string host = text.Split('/')[0].Trim().Trim('[', ']');
        return IPAddress.TryParse(host, out IPAddress? address) && (host.Contains(':') || host.Count('.') == 3)
            ? new ServiceAddress(address)
            : throw new FormatException($"'{text}' is no address: write one such as 10.0.0.9 or 2001:db8::9.");
    }

    /// <inheritdoc/>
    public override string ToString() => _address.ToString();

    /// <exception cref="IOException">This machine cannot have it; the message is a sentence.</exception>
    internal ServiceAddress Take()
    {
        _interface = NetworkInterface.GetAllNetworkInterfaces().FirstOrDefault(HoldsIt) ?? throw new IOException(
            $"The address {this} is in the network of no interface of this machine: choose a free one of such a "
            + "network.");
        if (Ip("replace", IsSix ? ["nodad", "preferred_lft", "0"] : []) is { } complaint)
        {
            throw new IOException(
                $"The address {this} cannot be put on {_interface.Name} ({complaint}): that needs iproute2, and root "
                + "or the rights CAP_NET_ADMIN and CAP_NET_RAW.");
        }

        _isAdded = true;
        return this;
    }

    internal void GiveUp()
    {
        if (_isAdded)
        {
            _isAdded = Ip("del", []) is not null;
        }
    }

    /// <summary>Else neighbours send to the lost machine until what they know of it has grown old.</summary>
    internal void Announce()
    {
        if (_interface?.GetPhysicalAddress().GetAddressBytes() is not { Length: 6 } hardware)
        {
            return; // no Ethernet: nobody remembers
        }

        try
        {
            if (IsSix)
            {
                Advertise(hardware, _interface.GetIPProperties().GetIPv6Properties().Index);
            }
            else
            {
                AskForOwn(hardware, _interface.GetIPProperties().GetIPv4Properties().Index);
            }
        }
        catch (SocketException failed) when (failed.SocketErrorCode == SocketError.AccessDenied)
        {
            throw new IOException($"Neighbours cannot be told of {this}: that needs the right CAP_NET_RAW.", failed);
        }
        catch (SocketException)
        {
            // The link is down: it is said again in a moment.
        }
    }

    private bool HoldsIt(NetworkInterface one) => one.GetIPProperties().UnicastAddresses.Any(
        its => its.Address.AddressFamily == _address.AddressFamily && !its.Address.Equals(_address)
            && new IPNetwork(its.Address, its.PrefixLength).Contains(_address));

    /// <summary>An ARP announcement (RFC 5227).</summary>
    private void AskForOwn(byte[] hardware, int index)
    {
        byte[] own = _address.GetAddressBytes();
        byte[] everybody =
            [17, 0, 8, 6, .. MemoryMarshal.AsBytes([index]), 0, 0, 0, 6, 255, 255, 255, 255, 255, 255, 0, 0];
        SocketAddress to = new(AddressFamily.Packet, everybody.Length); // struct sockaddr_ll
        everybody.CopyTo(to.Buffer);
        using Socket socket = new(AddressFamily.Packet, SocketType.Dgram, ProtocolType.Unspecified);
        socket.SendTo([0, 1, 8, 0, 6, 4, 0, 1, .. hardware, .. own, 0, 0, 0, 0, 0, 0, .. own], SocketFlags.None, to);
    }

    /// <summary>A neighbour advertisement that nobody has asked for, and that overrides (RFC 4861, 7.2.6).</summary>
    private void Advertise(byte[] hardware, int index)
    {
        using Socket socket = new(AddressFamily.InterNetworkV6, SocketType.Raw, ProtocolType.IcmpV6);
        socket.SetSocketOption(SocketOptionLevel.IPv6, SocketOptionName.MulticastTimeToLive, 255);
        socket.SendTo(
            [136, 0, 0, 0, 0x20, 0, 0, 0, .. _address.GetAddressBytes(), 2, 1, .. hardware],
            new IPEndPoint(IPAddress.Parse($"ff02::1%{index}"), 0));
    }

    /// <summary>Null, or what `ip` has complained of. With a network of its own it is never a call's sender.</summary>
    private string? Ip(string verb, string[] more)
    {
        string program = Array.Find(["/usr/sbin/ip", "/sbin/ip"], File.Exists) ?? "ip";
        string[] words = ["address", verb, $"{this}/{(IsSix ? 128 : 32)}", "dev", _interface!.Name, .. more];
        try
        {
            using Process ip = Process.Start(new ProcessStartInfo(program, words) { RedirectStandardError = true })!;
            string said = ip.StandardError.ReadToEnd().Trim();
            ip.WaitForExit();
            return ip.ExitCode == 0 ? null : said;
        }
        catch (Win32Exception missing)
        {
            return missing.Message;
        }
    }
}
