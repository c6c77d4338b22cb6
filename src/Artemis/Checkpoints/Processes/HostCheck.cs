using System.Net.Sockets;

namespace Ccr.Artemis;

/// <summary>Checks what the checkpoint server itself needs of a systemd unit. The launcher checks the rest.</summary>
internal static class HostCheck
{
    /// <exception cref="IOException">Something is forbidden. The message names the setting.</exception>
    internal static void Run()
    {
        if (!Socket.OSSupportsUnixDomainSockets || !Socket.OSSupportsIPv4)
        {
            throw new IOException(
                "Sockets are denied. In a systemd unit, add the line "
                + "RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK");
        }
    }
}
