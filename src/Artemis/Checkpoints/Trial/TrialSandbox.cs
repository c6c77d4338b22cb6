using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Runs the launcher in a <see cref="TrialRoot"/>, and gives its processes their plans over a socket of its own.
/// </summary>
internal sealed class TrialSandbox(GroupFolder folder, TrialRoot root, PendingRestore restore, TimeProvider time)
{
    private const int Killed = 128 + Libc.SigKill;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan TimeoutPerPage = TimeSpan.FromMicroseconds(100);
    private static readonly TimeSpan LastFrameTimeout = TimeSpan.FromSeconds(1);

    private readonly ConcurrentBag<Socket> _accepted = [];

    /// <summary>Completes when all processes were restored, and have been killed.</summary>
    /// <exception cref="CheckpointFailedException">One could not be restored.</exception>
    internal async Task RunAsync(byte[] head, CancellationToken cancellation)
    {
        // The socket's path from here would be too long for its address.
        using SafeFileHandle directory = Folder.Open(root.Outside(folder.Root));
        using Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(
            $"/proc/self/fd/{directory.DangerousGetHandle()}/{Path.GetFileName(folder.Socket)}"));
        listener.Listen();

        RestartLaunch launch = new(restore.Image.Number, new SlabView(head).Head.MonotonicNs)
        {
            Library = new PinnedJacket(TrialRoot.Library, TrialRoot.Library),
            IsGroup = restore.IsGroup,
            UsesRestorer = true,
        };
        using Process launcher = JacketFiles.Start(
            [.. JacketFiles.RestartArguments(folder, launch), "--sandbox", root.Root], hasOwnStreams: true);
        using CancellationTokenSource stopping = new();
        Task accepting = AcceptAsync(listener, stopping.Token);
        try
        {
            await AwaitResultAsync(launcher, cancellation).ConfigureAwait(false);
        }
        finally
        {
            launcher.StandardInput.Close(); // it kills all processes of the sandbox then
            await launcher.WaitForExitAsync(CancellationToken.None).ConfigureAwait(false);
            launcher.StandardError.Close();
            await stopping.CancelAsync().ConfigureAwait(false);
            await accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _accepted.ToList().ForEach(socket => socket.Dispose());
        }
    }

    private async Task AwaitResultAsync(Process launcher, CancellationToken cancellation)
    {
        Task restored = restore.Restored.Task, exited = launcher.WaitForExitAsync(CancellationToken.None);
        TimeSpan timeout = Timeout + (TimeoutPerPage * restore.Image.Pages.InOrder().Length);
        try
        {
            await Task.WhenAny(restored, exited).WaitAsync(timeout, time, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new CheckpointFailedException($"The program was not restored within {timeout.TotalSeconds:F0} s.");
        }

        if (restored.IsCompletedSuccessfully)
        {
            return;
        }

        await Task.WhenAll(restored, exited).WaitAsync(LastFrameTimeout, time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        if (exited.IsCompleted && launcher.ExitCode == Killed)
        {
            throw new TrialPostponedException("Its processes were killed, possibly for lack of memory.");
        }

        if (!restored.IsCompleted)
        {
            string said = await launcher.StandardError.ReadToEndAsync(cancellation).ConfigureAwait(false);
            throw new CheckpointFailedException(
                $"The program exited with {launcher.ExitCode} before it was restored."
                + $" {said.ReplaceLineEndings(" ")}".TrimEnd());
        }

        await restored.ConfigureAwait(false);
    }

    private async Task AcceptAsync(Socket listener, CancellationToken cancellation)
    {
        while (true)
        {
            Socket socket = await listener.AcceptAsync(cancellation).ConfigureAwait(false);
            _accepted.Add(socket);
            _ = RestoreAsync(socket, cancellation);
        }
    }

    private async Task RestoreAsync(Socket socket, CancellationToken cancellation)
    {
        try
        {
            JacketConnection member = await JacketConnection.HandshakeAsync(socket, cancellation).ConfigureAwait(false);
            if (!restore.TryTake(member))
            {
                await member.RefuseAsync("The checkpoint has no such process.").ConfigureAwait(false);
            }
            else if (await restore.BuildAsync(member, cancellation).ConfigureAwait(false))
            {
                restore.Restored.TrySetResult();
            }
        }
        catch (Exception e) when (e is IOException or InvalidDataException or SocketException
            or OperationCanceledException or ObjectDisposedException)
        {
            socket.Dispose(); // the process exits, and the launcher with it
        }
    }
}
