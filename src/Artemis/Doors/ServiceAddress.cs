using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>
/// An IP address that moves with a group in a failover. It is added to the interface whose subnet contains it, and
/// announced to the neighbors. That needs the capabilities CAP_NET_ADMIN and CAP_NET_RAW.
/// </summary>
internal sealed class ServiceAddress
{
    /// <summary>The kernel removes the address after this time, unless the door has renewed it.</summary>
    internal const int LeaseSeconds = 5;

    private const ulong Capabilities = (1 << 12) | (1 << 13); // CAP_NET_ADMIN, CAP_NET_RAW
    private const string Needs = "iproute2, and either root or the capabilities CAP_NET_ADMIN and CAP_NET_RAW";

    private readonly Lock _lock = new();
    private readonly IPAddress _address;
    private NetworkInterface? _interface;
    private bool _isAdded;

    private ServiceAddress(IPAddress address) => _address = address;

    private static string? IpProgram =>
        $"/usr/sbin:/sbin:{Environment.GetEnvironmentVariable("PATH")}".Split(':')
            .Select(directory => Path.Combine(directory, "ip")).FirstOrDefault(File.Exists);

    private string NoSubnet =>
        $"The address {this} is not in the subnet of any interface of this machine. Choose a free address in one of "
        + "those subnets.";

    private bool IsSix => _address.AddressFamily == AddressFamily.InterNetworkV6;

    /// <summary>Parses "10.0.0.9" or "2001:db8::9". A prefix length is ignored.</summary>
    /// <exception cref="FormatException">The text is not valid.</exception>
    public static ServiceAddress Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        string host = text.Split('/')[0].Trim().Trim('[', ']');
        return IPAddress.TryParse(host, out IPAddress? address) && (host.Contains(':') || host.Count('.') == 3)
            ? new ServiceAddress(address)
            : throw new FormatException($"'{text}' is not an IP address. Use one such as 10.0.0.9 or 2001:db8::9.");
    }

    /// <inheritdoc/>
    public override string ToString() => _address.ToString();

    /// <summary>Why this process could not add the address, or null.</summary>
    internal string? Objection()
    {
        string effective = File.ReadLines("/proc/self/status")
            .First(line => line.StartsWith("CapEff:", StringComparison.Ordinal)).Split(':')[1];
        ulong held = ulong.Parse(effective, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        return FindInterface() is null ? NoSubnet
            : IpProgram is null || (held & Capabilities) != Capabilities ? $"Adding the address {this} needs {Needs}."
            : null;
    }

    /// <summary>Changes nothing, but loads and compiles most of what <see cref="Take"/> needs.</summary>
    internal void Look()
    {
        if ((_interface = FindInterface()) is not null)
        {
            Ip("show", []);
        }
    }

    /// <exception cref="IOException">This machine cannot have it.</exception>
    internal ServiceAddress Take()
    {
        _interface = FindInterface() ?? throw new IOException(NoSubnet);
        if (Lease() is { } complaint)
        {
            throw new IOException(
                $"The address {this} cannot be added to {_interface.Name} ({complaint}). That needs {Needs}.");
        }

        _isAdded = true;
        return this;
    }

    /// <summary>Extends the lease, or adds the address again. Any thread may call it.</summary>
    internal void Renew()
    {
        lock (_lock)
        {
            _ = _isAdded ? Lease() : null;
        }
    }

    /// <summary>Removes the address, also if a killed door has added it.</summary>
    internal void GiveUp()
    {
        lock (_lock)
        {
            _isAdded = false;
            _ = (_interface ??= FindInterface()) is null ? null : Ip("del", []);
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
            throw new IOException(
                $"The address {this} cannot be announced to the neighbors. That needs the capability CAP_NET_RAW.",
                failed);
        }
        catch (SocketException)
        {
            // The link is down: it is said again in a moment.
        }
    }

    private string? Lease() => Ip("replace", IsSix
        ? ["valid_lft", $"{LeaseSeconds}", "preferred_lft", "0", "nodad"]
        : ["valid_lft", $"{LeaseSeconds}", "preferred_lft", $"{LeaseSeconds}"]);

    internal NetworkInterface? FindInterface() => NetworkInterface.GetAllNetworkInterfaces().FirstOrDefault(HoldsIt);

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

    /// <summary>An unsolicited neighbor advertisement with the override flag (RFC 4861, 7.2.6).</summary>
    private void Advertise(byte[] hardware, int index)
    {
        using Socket socket = new(AddressFamily.InterNetworkV6, SocketType.Raw, ProtocolType.IcmpV6);
        socket.SetSocketOption(SocketOptionLevel.IPv6, SocketOptionName.MulticastTimeToLive, 255);
        socket.SendTo(
            [136, 0, 0, 0, 0x20, 0, 0, 0, .. _address.GetAddressBytes(), 2, 1, .. hardware],
            new IPEndPoint(IPAddress.Parse($"ff02::1%{index}"), 0));
    }

    /// <summary>
    /// Runs `ip`, and returns its error or null. With a full-length prefix, the address is never the source of an
    /// outgoing connection.
    /// </summary>
    private string? Ip(string verb, string[] more)
    {
        string program = IpProgram ?? "ip";
        string[] words = ["address", verb, $"{this}/{(IsSix ? 128 : 32)}", "dev", _interface!.Name, .. more];
        try
        {
            ProcessTextOutput ip = Process.RunAndCaptureText(program, words);
            return ip.ExitStatus.ExitCode == 0 ? null : ip.StandardError.Trim();
        }
        catch (Win32Exception missing)
        {
            return missing.Message;
        }
    }
}
