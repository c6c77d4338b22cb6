using System.Diagnostics;
using Ccr.Artemis.Storage.Files;
using Ccr.Client;
using Ccr.Common.Time;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Artemis.Hosting;

/// <summary>
/// Runs, stops and resumes 'cat' in a temporary group, on a backup that is about to take over. Without that, the .NET
/// runtime compiles some 2,400 generic methods while the clients wait, which is most of their wait. No list could
/// name those in advance. The group has its own manager, so the node sees nothing of it.
/// </summary>
/// <param name="doorCommand">See <see cref="CheckpointServerOptions.DoorCommand"/>.</param>
/// <param name="time">The clock.</param>
internal sealed class Rehearsal(Func<GroupFolder, IReadOnlyList<string>> doorCommand, TimeProvider time)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30), PollInterval = TimeSpan.FromMilliseconds(10);

    /// <param name="like">The settings of the real group.</param>
    /// <param name="cancellation">Ends it.</param>
    internal async Task RunAsync(GroupSettings like, CancellationToken cancellation)
    {
        using Deadline limit = new(Timeout, time, cancellation);
        string root = Directory.CreateTempSubdirectory("ccr-").FullName;
        GroupFolder folder = new(root, "rehearsal");
        try
        {
            string files = Directory.CreateDirectory(Path.Combine(root, "files")).FullName;
            await File.WriteAllTextAsync(
                Path.Combine(files, "data"), new string('.', (int)StandbyFiles.BytesLeast), limit.Token)
                .ConfigureAwait(false);
            GroupSettings settings = new()
            {
                Files = [files],
                Doors = like.Doors.Count > 0 ? [new Door(LeadsIn: true, "127.0.0.1", Port: 0, InnerPort: 1)] : [],
            };
            await ServeAsync(folder, settings, null, limit.Token).ConfigureAwait(false);

            using StandbyFiles standby = new(folder);
            using (OpenedGroup group = OpenedGroup.Open(folder, settings))
            {
                File.Delete(Path.Combine(files, "data"));
                CheckpointImage last = group.Store.Segments.ImageOf(group.Store.Read(state => state.LastNumber));
                standby.Update(last.Files.Values, group.Store.Segments, settings.Files, limit.Token);
            }

            await ServeAsync(folder, settings, standby, limit.Token).ConfigureAwait(false);
        }
        finally
        {
            if (folder.Door is { } door)
            {
                _ = Libc.kill(door, Libc.SigKill);
            }

            NamedFiles.RemoveTree(root);
        }
    }

    /// <summary>Starts the program, or resumes it with its standby files, and stops it again.</summary>
    private async Task ServeAsync(
        GroupFolder folder, GroupSettings settings, StandbyFiles? standby, CancellationToken cancellation)
    {
        GroupHost host = await GroupHost.StartAsync(
            folder, settings, NullLogger.Instance, doorCommand(folder), cancellation).ConfigureAwait(false);
        await using (host.ConfigureAwait(false))
        {
            CheckpointServer server = host.Server;
            Task<int> ended = Task.FromResult(0);
            Process? program = null;
            try
            {
                await server.Registered.WaitAsync(cancellation).ConfigureAwait(false);
                if (standby is null)
                {
                    await server.PrepareRunAsync(static _ => { }, cancellation).ConfigureAwait(false);
                    _ = Launch([.. JacketFiles.RunArguments(folder), "--", "cat"]);
                    await Poll.UntilAsync(
                        () => server.Jackets.Runs || ended.IsCompleted, PollInterval, time, cancellation)
                        .ConfigureAwait(false);
                }
                else
                {
                    RestartRequest request = new()
                    {
                        IsTakeOver = true,
                        Standby = standby,
                        Launch = launch => Launch(JacketFiles.RestartArguments(folder, launch)),
                    };
                    await server.RestartAsync(request, cancellation).ConfigureAwait(false);
                }

                await server.CheckpointAsync(cancellation).ConfigureAwait(false);
                await Task.WhenAll(server.Lifecycle.StopAsync(), TellEndAsync()).WaitAsync(cancellation)
                    .ConfigureAwait(false);
            }
            finally
            {
                program?.StandardInput.Close(); // 'cat' ends then, also if this process is killed
                program?.Dispose();
            }

            Task<int> Launch(string[] arguments) =>
                ended = EndOfAsync(program = JacketFiles.Start(arguments, hasOwnStreams: true));

            async Task TellEndAsync() =>
                await server.TellEndedAsync(await ended.ConfigureAwait(false)).ConfigureAwait(false);
        }
    }

    private static async Task<int> EndOfAsync(Process process)
    {
        await process.WaitForExitAsync().ConfigureAwait(false);
        return process.ExitCode;
    }
}
