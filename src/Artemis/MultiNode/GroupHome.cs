using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// The participant for the parts in the checkpoint server of the home, the node that others join. It enlists each part
/// in the group's transactions, and lets no node pass a step of a checkpoint or a restart before all have reached it.
/// </summary>
internal sealed class GroupHome : ICheckpointParticipant, IRemoteParts, IAsyncDisposable
{
    private readonly CheckpointServerOptions _options;
    private readonly GroupStore _store;
    private readonly PartHistory _history;
    private readonly Membership _membership;
    private readonly AdoptedParts _adopted;
    private readonly PartHeartbeats _heartbeats;
    private readonly FrameListener _listener;
    private readonly ITimer _polling;
    private (CheckpointBarrier Barrier, Dictionary<string, PartName> Parts) _current;
    private bool _hasEndedByItself;

    /// <param name="options">The group.</param>
    /// <param name="store">The home's checkpoints.</param>
    /// <param name="servePart">Serves a part that this node has adopted in a failover.</param>
    /// <exception cref="IOException">It cannot listen.</exception>
    internal GroupHome(
        CheckpointServerOptions options, GroupStore store, Func<PartRequest, CancellationToken, Task<int>> servePart)
    {
        (_options, _store, _history) = (options, store, new PartHistory(options.Folder));
        (_membership, _adopted) = (new Membership(options), new AdoptedParts(options, servePart));
        _heartbeats = new PartHeartbeats(_membership.Parts, options.Time);
        HomeHandler handler = new(_membership, _heartbeats, options.Node);
        try
        {
            _listener = FrameListener.Start("tcp:" + options.Settings.Listen, handler, new()
            {
                Credentials = NodeCredentials.OfNode(new NodeLayout(options.Settings.Node!).Tls),
                ApplicationsToo = true,
                Host = options.Settings.ListenHost,
                Log = options.Events.ListenerMessage,
                Time = options.Time,
            });
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            _membership.Dispose();
            throw new IOException($"Other nodes cannot join at '{options.Settings.Listen}': {e.Message}", e);
        }

        _polling = options.Time.CreateTimer(
            _ => _membership.Poll(), null, PartLimits.PollInterval, PartLimits.PollInterval);
    }

    /// <summary>Where other nodes reach this server.</summary>
    internal IReadOnlyList<string> Addresses => [_listener.Address];

    public bool JoinsPause => true;

    public bool AreAllAlive => _heartbeats.IsWhole;

    public PartName[] CurrentParts => [.. _current.Parts.Values.OrderBy(part => part.Host)];

    public void OnProgress(Action progress) => _heartbeats.Progressed = progress;

    public Task<bool> AreWellAsync(CancellationToken cancellation) => _heartbeats.AreWellAsync(cancellation);

    public async Task SendAheadAsync(BackupSender sender, CancellationToken cancellation)
    {
        PartConnection[] parts = [.. _membership.Parts().Select(
            part => part
                ?? throw new CheckpointFailedException("The backup cannot be paired while a part is unreachable."))];
        await sender.AskForRoomAsync([.. parts.Select(part => part.Name).OrderBy(name => name.Host)], cancellation)
            .ConfigureAwait(false);
        Task<string[]> all = Task.WhenAll(parts.Select(part => part.SendAheadAsync()));
        await ((Task)all).WaitAsync(BackupLimits.TransferTimeout + PartLimits.PauseTimeout, _options.Time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        string[] failures = all.IsCompleted ? await all.ConfigureAwait(false) : ["One of them does not respond."];
        if (Array.Find(failures, why => why.Length > 0) is { } failure)
        {
            throw new CheckpointFailedException($"The backup is not up to date with the parts: {failure}");
        }
    }

    public async Task<Refusal?> AddPartBranchesAsync(BranchContext branch, CancellationToken cancellation)
    {
        if (_membership.BarrierOf(branch.Action) is not null)
        {
            return new Refusal(RefusalCode.NotPermitted, "A group on several nodes can join a transaction only once.");
        }

        try
        {
            _current = _membership.Open(branch);
            await Task.WhenAll(
                _current.Parts.Keys.Select(part => branch.TransOpenSubAsync(ServerOf(part), cancellation)))
                .ConfigureAwait(false);
            return null;
        }
        catch (CheckpointFailedException failed)
        {
            return new Refusal(RefusalCode.Resource, failed.Message);
        }
        catch (CcrRefusedException refused)
        {
            return refused.Refusal with
            {
                Text = _current.Barrier.Refuse(
                    $"A part of the group cannot join the transaction: {refused.Refusal.Text}"),
            };
        }
    }

    public void Rejected(AtomicActionId action, string why) => _membership.BarrierOf(action)?.Refuse(why);

    public Task<StoredCheckpoint> TakeAsync(
        BranchContext branch, Func<Task<StoredCheckpoint>> take, CancellationToken cancellation) =>
        _current.Barrier?.Action.Equals(branch.Action) == true
            ? _current.Barrier.HoldAsync(branch, take)
            : throw new CheckpointFailedException($"{branch.Action} was not begun with the other parts.");

    public Task PausingAsync(CancellationToken cancellation) => PassAsync(CutStep.Willing, cancellation);

    public async Task PausedAsync(long number, CancellationToken cancellation)
    {
        await _membership.Packets.Own.DrainAsync().ConfigureAwait(false);
        await _current.Barrier.AwaitAsync(CutStep.Standing, cancellation).ConfigureAwait(false);
        _membership.Packets.Hold();
        _current.Barrier.Tell(CutStep.Standing);
    }

    public async Task ChannelsSavedAsync(CancellationToken cancellation)
    {
        await PassAsync(CutStep.Saved, cancellation).ConfigureAwait(false);
        _membership.Packets.Release();
    }

    public Task StoredAsync(long number, CancellationToken cancellation)
    {
        try
        {
            _history.Note(number, _current.Parts.ToDictionary(part => part.Key, part => part.Value.Host), _store);
        }
        catch (IOException failed)
        {
            throw new CheckpointFailedException(
                $"The list of the group's parts cannot be saved: {failed.Message}", failed);
        }

        return PassAsync(CutStep.Stored, cancellation);
    }

    public void AttemptFailed(string why)
    {
        _current.Barrier.GiveUp(why);
        _membership.Packets.Release();
    }

    public async Task RestoringAsync(long number, RestartRequest request, CancellationToken cancellation)
    {
        Dictionary<string, int> parts = _history.Of(number);
        _membership.BeginRestart(_store.Read(state => state[number]?.Action), parts, request.RefusesLoss);
        _adopted.KeepOnly(_history.AdoptedPartsOf(_store));
        _adopted.Serve(parts.Keys.Select(PartHistory.AdoptedPartOf).OfType<PartName>());
        long began = _options.Time.GetTimestamp();
        HashSet<string> told = [];
        await Poll.UntilAsync(AreAllThere, PartLimits.PollInterval, _options.Time, cancellation).ConfigureAwait(false);

        bool AreAllThere()
        {
            if (_membership.Absent is not { Length: > 0 } absent)
            {
                return true;
            }

            if (_adopted.Failure is { } failure)
            {
                throw new CheckpointFailedException(failure);
            }

            bool isLate = _options.Time.GetElapsedTime(began) >= PartLimits.TellAfter;
            IEnumerable<string> untold = absent.Where(one => PartHistory.AdoptedPartOf(one) is null && told.Add(one));
            foreach (string node in isLate ? untold : [])
            {
                string orElse = _options.Settings.Backup is { } backup
                    ? $" If it is lost, restart on {backup} instead."
                    : "";
                _options.Events.RestartWaitsForPart(node, _options.Folder.Name, orElse);
            }

            return false;
        }
    }

    public async Task RestoredAsync(CancellationToken cancellation)
    {
        await _membership.Packets.Own.Arrived.WaitAsync(cancellation).ConfigureAwait(false);
        await Poll.UntilAsync(_membership.TryGo, PartLimits.PollInterval, _options.Time, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Has the other nodes send SIGTERM to their parts, and waits until those have ended or are unreachable. An earlier
    /// release does not know the order. It reconnects, and is then told that the group has ended.
    /// </summary>
    internal async Task TerminatePartsAsync()
    {
        PartConnection[] parts =
            [.. _membership.Parts().OfType<PartConnection>().Where(one => PartHistory.AdoptedPartOf(one.Node) is null)];
        Array.ForEach(parts, part => part.Link.Say(new PartOrder(PartVerb.Terminate, "")));
        await Poll.UntilAsync(
            () => Array.TrueForAll(parts, part => part.IsGone), PartLimits.PollInterval, _options.Time,
            CancellationToken.None).ConfigureAwait(false);

        if (_membership.Parts().Contains(null))
        {
            await Task.Delay(PartLimits.TellAfter, _options.Time).ConfigureAwait(false);
        }
    }

    internal string[] RemoteNodes() => _membership.RemoteNodes();

    public async Task ProgramEndedAsync(ProgramExit exit)
    {
        if (PartLimits.IsKilled(exit.Code))
        {
            _membership.End(PartVerb.Halt, $"The group was killed on {_options.Node}.");
            return;
        }

        await _membership.Packets.Own.LingerAsync().ConfigureAwait(false);
        _hasEndedByItself = true;
        _membership.End(PartVerb.Leave, $"The group has ended on {_options.Node}.");
    }

    public async ValueTask DisposeAsync()
    {
        // The parts disconnect when they have their last orders.
        await Poll.UntilAsync(
            () => _membership is not { IsOver: true, HasConnections: true }, PartLimits.TellAfter,
            PartLimits.PollInterval, _options.Time, CancellationToken.None).ConfigureAwait(false);

        await (_hasEndedByItself ? _adopted.Ended : Task.CompletedTask).ConfigureAwait(false); // they run on alone
        await _adopted.DisposeAsync().ConfigureAwait(false);
        await _polling.DisposeAsync().ConfigureAwait(false);
        await _listener.DisposeAsync().ConfigureAwait(false);
        _membership.Dispose();
    }

    private string ServerOf(string part) => PartHistory.AdoptedPartOf(part) is { } adopted
        ? GroupSettings.ServerNameOf(_options.Node, _options.Folder, adopted)
        : GroupSettings.ServerNameOf(part, _options.Folder);

    private async Task PassAsync(CutStep step, CancellationToken cancellation)
    {
        await _current.Barrier.AwaitAsync(step, cancellation).ConfigureAwait(false);
        _current.Barrier.Tell(step);
    }
}
