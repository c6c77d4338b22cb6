using Ccr.Client;

namespace Ccr.Artemis;

/// <summary>The checkpoints of one node's processes at the backup, and the Server that promises them.</summary>
internal sealed class BackupKeeper : IAsyncDisposable
{
    private readonly CheckpointServerOptions _options;
    private readonly OpenedGroup _group;
    private readonly Turn _turn;
    private CcrServer? _server;
    private Task _tidying = Task.CompletedTask;

    /// <summary>Opens the folder.</summary>
    /// <exception cref="IOException">Another process serves it.</exception>
    /// <exception cref="InvalidDataException">The journal is damaged; the message says where.</exception>
    internal BackupKeeper(CheckpointServerOptions options)
    {
        _options = options;
        _turn = new Turn(options.TurnPatience, options.Time);
        Roster = new Roster(options.Folder);

        // Nothing is folded here: that would give segments numbers that the other node gives too.
        _group = OpenedGroup.Open(options.Folder, options.Settings with { ChainMax = int.MaxValue });
        Desk = new BackupDesk(options, Store, _turn, new OfferKeeping(options, Store, Roster));
    }

    internal BackupDesk Desk { get; }

    internal GroupStore Store => _group.Store;

    internal Roster Roster { get; }

    /// <summary>Ends when the manager knows the Server and all that it found.</summary>
    internal Task Registered => _server!.Registered;

    /// <summary>Whether an action works here, or has a promise from here.</summary>
    internal bool IsBusy => _turn.Holder is not null || Store.Read(state => state.Owed.Any());

    /// <summary>Told after checkpoints that nobody needs were removed.</summary>
    internal Action? Tidied { get; set; }

    /// <param name="address">Where checkpoints are brought to.</param>
    internal void Serve(string address) => _server = GroupServer.Start(
        _options, Store, BackupServer.Kind, [address], new GroupBranches(Store, _turn, Desk.AwaitAsync, HasEnded));

    /// <summary>It takes part in nothing any more; what is on its way may still arrive.</summary>
    internal ValueTask StopAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(false);
        await _tidying.ConfigureAwait(false);
        Close();
    }

    /// <summary>Enough for one that has never served.</summary>
    internal void Close()
    {
        Desk.Dispose();
        _group.Dispose();
    }

    private void HasEnded()
    {
        if (_tidying.IsCompleted)
        {
            _tidying = Task.Run(Tidy);
        }
    }

    private void Tidy()
    {
        try
        {
            Store.Compact();
            Tidied?.Invoke();
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            _options.Log($"Data that no checkpoint needs could not be removed; nothing is lost: {e.Message}");
        }
    }
}
