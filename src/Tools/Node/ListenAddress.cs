using System.Net;
using System.Net.Sockets;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Os;

namespace Ccr.Node;

/// <summary>Chooses a port when the user named none: that of last time, so that peers find the node again.</summary>
internal static class ListenAddress
{
    private const int FirstPort = 7400;
    private const int LastPort = 7499;
    private static readonly List<IDisposable> Claims = [];

    /// <summary>An address that is free now.</summary>
    /// <param name="layout">The node's folder, which remembers the last one.</param>
    /// <param name="note">A sentence when it is not the expected one; else null.</param>
    /// <exception cref="IOException">No port is free.</exception>
    public static string Choose(NodeLayout layout, out string? note)
    {
        note = null;
        string? last = NodeLayout.ReadAddress(layout.ManagerAddressFile);
        if (last is not null && IPEndPoint.TryParse(last, out IPEndPoint? known) && IPAddress.IsLoopback(known.Address))
        {
            if (TryClaim(known))
            {
                return last;
            }

            note = $"{last}, where this node listened last time, is in use by another process.";
        }

        for (int port = FirstPort; port <= LastPort; port++)
        {
            IPEndPoint candidate = new(IPAddress.Loopback, port);
            if (TryClaim(candidate))
            {
                return candidate.ToString();
            }
        }

        throw new IOException(
            $"Every port of 127.0.0.1 from {FirstPort} to {LastPort} is in use: name a free one with --listen "
            + "HOST:PORT.");
    }

    /// <summary>
    /// Where another service of the node listens: at any port of the loopback, or so many ports above the manager's, so
    /// that a firewall or a port mapping can let them pass.
    /// </summary>
    public static (string Listen, int AnnouncedPort) Beside(string manager, int announcedPort, int above) =>
        FixedPortOf(manager) is { } listening && (announcedPort > 0 || !IPAddress.IsLoopback(listening.Address))
            ? (new IPEndPoint(listening.Address, listening.Port + above).ToString(),
                announcedPort > 0 ? announcedPort + above : 0)
            : ("127.0.0.1:0", 0);

    /// <summary>A port mapping needs three known ports on each side.</summary>
    public static void CheckMapping(string? listen, int announcedPort)
    {
        if (announcedPort > 0 && (listen is null || FixedPortOf(listen) is not { } listening
            || Math.Max(listening.Port, announcedPort) > IPEndPoint.MaxPort - 2))
        {
            throw new ArgumentException(
                "--announced-port needs --listen ADDRESS:PORT, and both ports must be from 1 to 65533.");
        }
    }

    /// <summary>True for "HOST:PORT" or "osi:HOST:PORT" on the loopback interface.</summary>
    public static bool IsLoopback(string address) => Uri.TryCreate(
        $"tcp://{address.Trim().Replace("osi:", "", StringComparison.Ordinal)}", UriKind.Absolute, out Uri? uri)
        && uri.IsLoopback;

    private static IPEndPoint? FixedPortOf(string listen) =>
        IPEndPoint.TryParse(ListenAddresses.Parse(listen).Primary, out IPEndPoint? at) && at.Port > 0 ? at : null;

    /// <summary>
    /// Nobody listens there, and no other node that starts at this moment has chosen it: each holds a name for its port
    /// until it ends.
    /// </summary>
    private static bool TryClaim(IPEndPoint address)
    {
        if (Platform.IsWindows)
        {
            return TryClaimOnWindows(address);
        }

        if (!Platform.IsLinux)
        {
            return IsFree(address);
        }

        Socket claim = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            claim.Bind(new UnixDomainSocketEndPoint($"\0ccr-up-{address.Port}"));
            if (IsFree(address))
            {
                Claims.Add(claim);
                return true;
            }
        }
        catch (SocketException)
        {
            // Another node has it.
        }

        claim.Dispose();
        return false;
    }

    private static bool TryClaimOnWindows(IPEndPoint address)
    {
        try
        {
            Mutex claim = new(initiallyOwned: false, $@"Global\ccr-up-{address.Port}", out bool isNew);
            if (isNew && IsFree(address))
            {
                Claims.Add(claim);
                return true;
            }

            claim.Dispose();
        }
        catch (UnauthorizedAccessException)
        {
            // A node of another user has it.
        }

        return false;
    }

    private static bool IsFree(IPEndPoint address)
    {
        using Socket probe = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            probe.Bind(address);
            probe.Listen(1);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
