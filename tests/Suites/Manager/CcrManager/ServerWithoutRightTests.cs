using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.CcrManager.Tests;

/// <summary>A Server of a user without the right Serve is told so, and does not wait in silence.</summary>
public sealed class ServerWithoutRightTests : IFrameSink
{
    private const string Reason = "User shop may not run Servers: the setting Access:Serve grants that.";
    private static readonly TimeSpan s_limit = TimeSpan.FromSeconds(30);

    private readonly TaskCompletionSource _secondAttempt = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _attempts;

    [Fact]
    public async Task RegisteredFailsInWordsAndTheLogHasThemOnce()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("ccr-r");
        string socket = Path.Combine(folder.FullName, "manager.sock");
        await using FrameListener manager = FrameListener.Start("unix:" + socket, this);
        ConcurrentQueue<string> log = new();
        CcrServerOptions options = new()
        {
            Name = "accounts",
            Kind = "test",
            Incarnation = 1,
            ManagerSocket = socket,
            Log = log.Enqueue,
        };
        await using (CcrServer server = CcrServer.Start(options, new NoResource()))
        {
            CcrRefusedException refused = await Assert.ThrowsAsync<CcrRefusedException>(
                () => server.Registered.WaitAsync(s_limit));
            Assert.Equal((RefusalCode.NotPermitted, Reason), (refused.Refusal.Code, refused.Message));

            await _secondAttempt.Task.WaitAsync(s_limit); // it goes on asking
        }

        Assert.Equal(["accounts: the manager refused: " + Reason], log);
        folder.Delete(recursive: true);
    }

    /// <summary>As a manager answers the hello of such a user (<see cref="RightsTests"/>).</summary>
    void IFrameSink.OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        connection.Send<SessionMessage>(new RequestRefused(0, new Refusal(RefusalCode.NotPermitted, Reason)));
        connection.Flush();
        if (Interlocked.Increment(ref _attempts) == 2)
        {
            _secondAttempt.SetResult();
        }
    }

    void IFrameSink.OnClosed(FramedConnection connection, string reason)
    {
        // The Server ends it when it has read the refusal.
    }

    private sealed class NoResource : IBranchResource
    {
        public IReadOnlyList<FoundBranch> Found() => [];

        public ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation) =>
            throw new NotSupportedException();
    }
}
