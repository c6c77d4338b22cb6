using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Ccr.Demo;

/// <summary>
/// Ports for servers that are killed and started again. They lie below those that the system gives to connections, so a
/// server that comes back finds no connection of somebody else on its port; and none is given twice while the process
/// that took it lives, so no server takes the port of another one that is down.
/// </summary>
internal static class KeptPort
{
    private const int Lowest = 10_000;
    private const int End = 26_400; // the stored data of releases names ports above it
    private const int FewestToChooseFrom = 1_000;
    private const int FirstOfConnectionsByDefault = 32_768;
    private const string RangeOfConnections = "/proc/sys/net/ipv4/ip_local_port_range";
    private static readonly List<Socket> s_taken = [];

    /// <summary>One that nobody listens at, kept for this process.</summary>
    public static int Take() => Take(
        Lowest,
        File.Exists(RangeOfConnections) ? Math.Min(End, EndBefore(File.ReadAllText(RangeOfConnections))) : End);

    /// <summary>
    /// The end of the ports to choose from, where the system gives those of this range ("FIRST LAST") to connections.
    /// Where it gives them nearly all, none is safe, and any has to do.
    /// </summary>
    public static int EndBefore(string range)
    {
        int first = int.Parse(range.Split((char[]?)null)[0], CultureInfo.InvariantCulture);
        return first - Lowest < FewestToChooseFrom ? FirstOfConnectionsByDefault : first;
    }

    /// <summary>One of at least <paramref name="first"/> and below <paramref name="end"/>.</summary>
    /// <exception cref="InvalidOperationException">All are taken.</exception>
    public static int Take(int first, int end)
    {
        int start = Random.Shared.Next(first, end);
        for (int tried = 0; tried < end - first; tried++)
        {
            int port = first + ((start - first + tried) % (end - first));
            if (IsFree(port) && IsKept(port))
            {
                return port;
            }
        }

        throw new InvalidOperationException($"No port of {first} to {end - 1} is free.");
    }

    private static bool IsFree(int port)
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        return IsBound(socket, new IPEndPoint(IPAddress.Loopback, port));
    }

    /// <summary>
    /// Whether no process has it. A name without a file goes when its process does, however that ends.
    /// </summary>
    private static bool IsKept(int port)
    {
        if (!OperatingSystem.IsLinux())
        {
            return true;
        }

        Socket name = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        if (!IsBound(name, new UnixDomainSocketEndPoint($"\0ccr-port-{port}")))
        {
            name.Dispose();
            return false;
        }

        lock (s_taken)
        {
            s_taken.Add(name);
        }

        return true;
    }

    private static bool IsBound(Socket socket, EndPoint at)
    {
        try
        {
            socket.Bind(at);
            return true;
        }
        catch (SocketException e)
            when (e.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied)
        {
            return false; // somebody else's
        }
    }
}
