using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>
/// The node where a group was started, and which others join. It makes each part a branch of the group's actions, and
/// lets nobody go beyond a step of a cut, or of a restart, before all have reached it.
/// </summary>
internal sealed class GroupHome : IParts
{
    /// <summary>How a line of the log begins that says why the home's processes were killed.</summary>
    internal const string EndsWithPart = "The group ends with its part";

    /// <summary>How one begins that says why a restart does not go on.</summary>
    internal const string WaitsForPart = "The restart waits for the part";

    private readonly CheckpointServerOptions _options;
    private readonly GroupStore _store;
    private readonly Roster _roster;
    private readonly GroupLife _life;
    private readonly Lodgers _lodgers;
    private readonly FrameListener _listener;
    private readonly ITimer _looking;
    private (Meeting Meeting, Dictionary<string, PartName> Parts) _cut;
    private bool _hasEndedByItself;

    /// <exception cref="IOException">It cannot listen.</exception>
    internal GroupHome(CheckpointServerOptions options, GroupStore store)
    {
        (_options, _store, _roster) = (options, store, new Roster(options.Folder));
        (_life, _lodgers) = (new GroupLife(options), new Lodgers(options));
        Pulse = new PartsPulse(_life.Parts, options.Time);
        HomeDesk desk = new(_life, Pulse, options.Node);
        try
        {
            _listener = FrameListener.Start("tcp:" + options.Settings.Listen, desk, new()
            {
                Credentials = NodeCredentials.OfNode(new NodeLayout(options.Settings.Node!).Tls),
                ApplicationsToo = true,
                Host = options.Settings.ListenHost,
                Log = options.Log,
                Time = options.Time,
            });
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            _life.Dispose();
            throw new IOException($"Other nodes cannot join at '{options.Settings.Listen}': {e.Message}", e);
        }

        _looking = options.Time.CreateTimer(_ => _life.Look(), null, PartLimits.Look, PartLimits.Look);
    }

    public IReadOnlyList<string> Addresses => [_listener.Address];

    internal PartsPulse Pulse { get; }

    /// <summary>Who takes part in the action that was begun last.</summary>
    internal PartName[] PartsOfCut => [.. _cut.Parts.Values.OrderBy(part => part.Host)];

    /// <summary>Lets all parts bring their last checkpoints to the backup, outside any action.</summary>
    /// <exception cref="CheckpointFailedException">One has not; the message says why.</exception>
    internal async Task BringAheadAsync(BackupFeed feed, CancellationToken cancellation)
    {
        Guest[] parts = [.. _life.Parts().Select(
            part => part ?? throw new CheckpointFailedException("No pairing while a part is not reached."))];
        await feed.AskForRoomAsync([.. parts.Select(part => part.Name).OrderBy(name => name.Host)], cancellation)
            .ConfigureAwait(false);
        Task<string[]> all = Task.WhenAll(parts.Select(part => part.BringAheadAsync()));
        await ((Task)all).WaitAsync(BackupLimits.Patience + PartLimits.Standing, _options.Time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        string[] failures = all.IsCompleted ? await all.ConfigureAwait(false) : ["One of them does not answer."];
        if (Array.Find(failures, why => why.Length > 0) is { } failure)
        {
            throw new CheckpointFailedException($"The backup is not up to date with the parts: {failure}");
        }
    }

    public async Task<Refusal?> BeginAsync(BranchContext branch, CancellationToken cancellation)
    {
        if (_life.MeetingOf(branch.Action) is not null)
        {
            return new Refusal(RefusalCode.NotPermitted, "A group on several nodes takes part in an action once.");
        }

        try
        {
            _cut = _life.Open(branch);
            await Task.WhenAll(_cut.Parts.Keys.Select(part => branch.TransOpenSubAsync(ServerOf(part), cancellation)))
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
                Text = _cut.Meeting.Refuse($"A part of the group takes no part: {refused.Refusal.Text}"),
            };
        }
    }

    public void Refuse(AtomicActionId action, string why) => _life.MeetingOf(action)?.Refuse(why);

    public Task<Taken> TakeAsync(BranchContext branch, Func<Task<Taken>> take, CancellationToken cancellation) =>
        _cut.Meeting?.Action.Equals(branch.Action) == true
            ? _cut.Meeting.HoldAsync(branch, take)
            : throw new CheckpointFailedException($"{branch.Action} was not begun with the other parts.");

    public Task WillingAsync(CancellationToken cancellation) => PassAsync(CutStep.Willing, cancellation);

    public async Task StandAsync(long number, CancellationToken cancellation)
    {
        await _life.Packets.Own.DrainAsync().ConfigureAwait(false);
        await _cut.Meeting.AwaitAsync(CutStep.Standing, cancellation).ConfigureAwait(false);
        _life.Packets.Hold();
        _cut.Meeting.Tell(CutStep.Standing);
    }

    public async Task SavedAsync(CancellationToken cancellation)
    {
        await PassAsync(CutStep.Saved, cancellation).ConfigureAwait(false);
        _life.Packets.Release();
    }

    public Task StoredAsync(long number, CancellationToken cancellation)
    {
        try
        {
            _roster.Note(number, _cut.Parts.ToDictionary(part => part.Key, part => part.Value.Host), _store);
        }
        catch (IOException failed)
        {
            throw new CheckpointFailedException($"The group's parts cannot be written down: {failed.Message}", failed);
        }

        return PassAsync(CutStep.Stored, cancellation);
    }

    public void GiveUp(string why)
    {
        _cut.Meeting.GiveUp(why);
        _life.Packets.Release();
    }

    public async Task RestartAsync(long number, bool isChosen, CancellationToken cancellation)
    {
        Dictionary<string, int> parts = _roster.Of(number);
        _life.BeginRestart(_store.Read(state => state[number]?.Action), parts);
        _lodgers.KeepOnly(_roster.LodgersOf(_store));
        _lodgers.Serve(parts.Keys.Select(Roster.LodgerOf).OfType<PartName>());
        long began = _options.Time.GetTimestamp();
        HashSet<string> told = [];
        while (_life.Absent is { Length: > 0 } absent)
        {
            if (_lodgers.Failure is { } failure)
            {
                throw new CheckpointFailedException(failure);
            }

            bool isLate = _options.Time.GetElapsedTime(began) >= PartLimits.TellAfter;
            foreach (string node in isLate ? absent.Where(one => Roster.LodgerOf(one) is null && told.Add(one)) : [])
            {
                _options.Log($"{WaitsForPart} on {node}: run 'ccrctl artemis restart {_options.Folder.Name}' there."
                    + (_options.Settings.Backup is { } backup ? $" If it is lost, restart on {backup} instead." : ""));
            }

            await Task.Delay(PartLimits.Look, _options.Time, cancellation).ConfigureAwait(false);
        }
    }

    public async Task BuiltAsync(CancellationToken cancellation)
    {
        await _life.Packets.Own.Arrived.WaitAsync(cancellation).ConfigureAwait(false);
        while (!_life.TryGo())
        {
            await Task.Delay(PartLimits.Look, _options.Time, cancellation).ConfigureAwait(false);
        }
    }

    public async Task EndAsync(int exitCode)
    {
        if (PartLimits.IsKilled(exitCode))
        {
            _life.End(PartVerb.Halt, $"The group was killed on {_options.Node}.");
            return;
        }

        await _life.Packets.Own.LingerAsync().ConfigureAwait(false);
        _hasEndedByItself = true;
        _life.End(PartVerb.Leave, $"The group has ended on {_options.Node}.");
    }

    public async ValueTask DisposeAsync()
    {
        long began = _options.Time.GetTimestamp();
        while (_life is { IsOver: true, HasGuests: true } && _options.Time.GetElapsedTime(began) < PartLimits.TellAfter)
        {
            await Task.Delay(PartLimits.Look, _options.Time).ConfigureAwait(false); // until they have their last orders
        }

        await (_hasEndedByItself ? _lodgers.Ended : Task.CompletedTask).ConfigureAwait(false); // they run on alone
        await _lodgers.DisposeAsync().ConfigureAwait(false);
        await _looking.DisposeAsync().ConfigureAwait(false);
        await _listener.DisposeAsync().ConfigureAwait(false);
        _life.Dispose();
    }

    private string ServerOf(string part) => Roster.LodgerOf(part) is { } lodger
        ? GroupSettings.ServerNameOf(_options.Node, _options.Folder, lodger)
        : GroupSettings.ServerNameOf(part, _options.Folder);

    private async Task PassAsync(CutStep step, CancellationToken cancellation)
    {
        await _cut.Meeting.AwaitAsync(step, cancellation).ConfigureAwait(false);
        _cut.Meeting.Tell(step);
    }
}
