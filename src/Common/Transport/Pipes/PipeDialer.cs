using System.Diagnostics;
using System.IO.Pipes;
using System.Runtime.Versioning;
using System.Security.Principal;

namespace Ccr.Transport;

/// <summary>Connects to a <see cref="PipeAcceptor"/>.</summary>
[SupportedOSPlatform("windows")]
internal static class PipeDialer
{
    private const string NotStarted = "Is the service started, and is this its data directory?";
    private const string Denied = "this user may not connect to it. Run as the user who started the service, as an "
        + "administrator, or as a member of the group that its setting Access:Group names.";

    /// <exception cref="IOException">Nobody listens there, or not for this user; the message says so.</exception>
    internal static async Task<Carrier> ConnectAsync(string path, CancellationToken cancellation)
    {
        NamedPipeClientStream? pipe = null;
        try
        {
            (string name, string owner) = PipeFile.Read(path)
                ?? throw new IOException($"there is no such socket. {NotStarted}");
            pipe = await OpenAsync(name, cancellation).ConfigureAwait(false);
            if (pipe.GetAccessControl().GetOwner(typeof(SecurityIdentifier)) is not SecurityIdentifier found
                || found.Value != owner)
            {
                throw new IOException($"its pipe now belongs to another user. {NotStarted}");
            }

            await pipe.WriteAsync(new byte[PipeAcceptor.GreetingOctets], cancellation).ConfigureAwait(false);
            PipeCarrier carrier = new(pipe, $"unix:{path}", Sids.NumberOf(found), []);
            pipe = null;
            return carrier;
        }
        catch (Exception failure) when (
            failure is IOException or UnauthorizedAccessException or InvalidOperationException)
        {
            string why = failure is UnauthorizedAccessException ? Denied : failure.Message;
            throw new IOException($"Cannot connect to unix:{path}: {why}", failure);
        }
        finally
        {
            pipe?.Dispose();
        }
    }

    private static async Task<NamedPipeClientStream> OpenAsync(string name, CancellationToken cancellation)
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            if (NamedPipe.Open(name, out SystemError error) is { } pipe)
            {
                return pipe;
            }

            if (error.Problem != Problem.InUse || Stopwatch.GetElapsedTime(began) > TransportLimits.PipeWaitMax)
            {
                throw new IOException(error.Problem switch
                {
                    Problem.Missing => $"the connection was refused. {NotStarted}",
                    Problem.Denied => Denied,
                    _ => error.Text,
                });
            }

            await Task.Delay(TransportLimits.PipePause, cancellation).ConfigureAwait(false);
        }
    }
}
