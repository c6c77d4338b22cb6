using System.ComponentModel;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// Evaluates a group's status twice a second, for as long as a checkpoint server or a backup runs. It publishes the
/// result in status.json, in the log, and in the node's health report.
/// </summary>
internal sealed partial class StatusPublisher(CheckpointServerOptions options, string role) : IAsyncDisposable
{
    internal const int UnprotectedEvent = 600;
    internal const int ProtectedEvent = 601;
    internal static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;
    private byte[] _written = [];

    internal GroupStatus Current { get; private set; } = new(
        role, [new(StatusProblem.Starting, "The group's server is starting.")], [],
        options.Time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>This node's own findings, for the other node of a pair. Null before the first evaluation.</summary>
    internal byte[]? Own { get; private set; }

    private long NowMs => options.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <param name="own">Finds this node's problems.</param>
    /// <param name="withPeer">Adds what the other node has reported.</param>
    internal void Start(Func<GroupStatus, GroupStatus> own, Func<GroupStatus, GroupStatus> withPeer)
    {
        File.Delete(options.Folder.StatusFile); // a killed server may have left "protected"

        // The pause comes first, so that a failover has the processor to itself.
        _running = new PeriodicJob("the group's status", Interval, options.Time, options.Events).RunAsync(
            _ =>
            {
                GroupStatus here = Evaluate(own);
                Own = here.ToBytes();
                Publish(withPeer(here));
                return Task.CompletedTask;
            },
            _stopping.Token);
    }

    /// <summary>Answers the manager's health query.</summary>
    internal void Report(HealthFindings findings)
    {
        (GroupStatus status, GroupFolder folder) = (Current, options.Folder);
        bool isProtected = status.IsProtected && !_running.IsCompleted;
        findings.Read(ReadingNames.GroupProtected, folder.Name, isProtected ? 1 : 0);
        if (!isProtected)
        {
            findings.Add(ProblemTable.ArtemisUnprotected.Of(
                folder.Name, status.Why, $"ccrctl artemis status {folder.InShell}",
                Math.Max(0, NowMs - status.SinceMs)));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
        if (Current.IsProtected)
        {
            Current = new GroupStatus(role, [new(StatusProblem.Server, "The group's server has ended.")], [], NowMs);
            Write();
        }
    }

    /// <summary>A group that was protected no longer is.</summary>
    /// <remarks>Run <c>ccrctl artemis status</c>. Do not shut the primary down.</remarks>
    [LoggerMessage(UnprotectedEvent, LogLevel.Warning, "The group is not protected: {Reason}")]
    private static partial void GroupUnprotected(ILogger logger, string reason);

    /// <summary>The group is protected.</summary>
    [LoggerMessage(ProtectedEvent, LogLevel.Information, "The group is protected.")]
    private static partial void GroupProtected(ILogger logger);

    private GroupStatus Evaluate(Func<GroupStatus, GroupStatus> own)
    {
        try
        {
            return own(new GroupStatus(role, [], []));
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException
            or Win32Exception)
        {
            return new GroupStatus(role, [new(StatusProblem.Server, $"A check could not run: {e.Message}")], []);
        }
    }

    private void Publish(GroupStatus status)
    {
        bool hasChanged = status.IsProtected != Current.IsProtected;
        Current = status with { SinceMs = hasChanged ? NowMs : Current.SinceMs };
        Write();
        if (hasChanged && status.IsProtected)
        {
            GroupProtected(options.Events);
        }
        else if (hasChanged)
        {
            GroupUnprotected(options.Events, status.Why);
        }
    }

    /// <summary>An unchanged status only gets a new timestamp, which costs no flush.</summary>
    private void Write()
    {
        (string path, byte[] bytes) = (options.Folder.StatusFile, Current.ToBytes());
        try
        {
            if (!bytes.AsSpan().SequenceEqual(_written))
            {
                File.WriteAllBytes(path + ".fresh", bytes);
                File.Move(path + ".fresh", path, overwrite: true);
                _written = bytes;
            }

            File.SetLastWriteTimeUtc(path, options.Time.GetUtcNow().UtcDateTime);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _written = [];
            _ = Libc.unlink(path); // or else it goes stale. Readers report both as not protected
        }
    }
}
