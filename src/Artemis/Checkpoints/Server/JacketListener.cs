using System.Net.Sockets;

namespace Ccr.Artemis;

/// <summary>
/// Accepts jackets on artemis.sock for as long as the checkpoint server runs, and tracks which process is the group's
/// program.
/// </summary>
internal sealed class JacketListener : IAsyncDisposable
{
    private static readonly TimeSpan HelloTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly CheckpointServerOptions _options;
    private readonly GroupStore _store;
    private readonly Socket _socket;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private readonly Task _accepting;
    private JacketConnection? _member;
    private PendingRestore? _restore;
    private TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal JacketListener(CheckpointServerOptions options, GroupStore store)
    {
        _options = options;
        _store = store;
        string path = options.Folder.Socket;
        File.Delete(path); // the group is ours: a socket that is there has no owner any more
        _socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        _socket.Bind(new UnixDomainSocketEndPoint(path));
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        _socket.Listen();
        _accepting = Task.Run(AcceptAsync);
    }

    /// <summary>The program, or null; one that has not had its WELCOME yet expects nothing else.</summary>
    internal JacketConnection? Member
    {
        get
        {
            lock (_lock)
            {
                return _member is { IsPresent: true, IsLost: false } ? _member : null;
            }
        }
    }

    /// <summary>That one and all others.</summary>
    internal JacketConnections All { get; } = new();

    /// <summary>True while a checkpoint can be asked of the program, or of the processes that it has left.</summary>
    internal bool Runs => Member is not null || HasLeftOthers;

    /// <summary>The timestamp of this server's restart of the program, or null.</summary>
    internal long? RestoredAt { get; private set; }

    private bool HasLeftOthers => Volatile.Read(ref _restore) is null && _options.Folder is { First: null, Init: > 0 };

    /// <summary>Completes when a program is connected.</summary>
    internal Task Arrived
    {
        get
        {
            lock (_lock)
            {
                return _member is { IsPresent: true, IsLost: false } ? Task.CompletedTask : _arrived.Task;
            }
        }
    }

    /// <summary>
    /// The program; one that is alive and not connected is asked to connect again. Null: it has ended, and left others.
    /// </summary>
    /// <exception cref="CheckpointFailedException">There is none.</exception>
    internal async Task<JacketConnection?> MemberAsync(CancellationToken cancellation)
    {
        DateTimeOffset until = _options.Time.GetUtcNow() + _options.MemberTimeout;
        while (true)
        {
            if (Member is { } member)
            {
                return member;
            }

            if (HasLeftOthers)
            {
                return null;
            }

            int pid = _options.Folder.Member ?? throw new CheckpointFailedException(
                $"No program of the group '{_options.Folder.Name}' is running. Start one with run, or restart it.");
            if (_options.Time.GetUtcNow() >= until)
            {
                throw new CheckpointFailedException(
                    $"The program {pid} of the group '{_options.Folder.Name}' is running, but does not connect. It may "
                    + "have executed a program that cannot load the jacket (setuid, untracked, not for glibc, or "
                    + "confined by Landlock).");
            }

            JacketSignal.Send(pid);
            await Arrived.WaitAsync(PollInterval, _options.Time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>A program that a server before this one left alive connects again.</summary>
    internal void ReconnectSurvivor()
    {
        if (_options.Folder.First is { } pid)
        {
            JacketSignal.Send(pid);
        }
    }

    /// <summary>The next processes that say MODE_RESTORE get its plans.</summary>
    internal void Expect(PendingRestore restore) => Volatile.Write(ref _restore, restore);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        _socket.Dispose();
        await _accepting.ConfigureAwait(false);
        lock (_lock)
        {
            _member?.Dispose();
        }

        foreach (JacketConnection waiting in _restore?.BySlot.Values ?? [])
        {
            waiting.Dispose();
        }

        All.Dispose();
        _stopping.Dispose();
        File.Delete(_options.Folder.Socket);
    }

    private async Task AcceptAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                Socket socket = await _socket.AcceptAsync(_stopping.Token).ConfigureAwait(false);
                _ = Task.Run(() => HandshakeAsync(socket));
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
            catch (SocketException e)
            {
                _options.Events.AcceptFailed(e.Message);
            }
        }
    }

    private async Task HandshakeAsync(Socket socket)
    {
        JacketConnection? member = null;
        try
        {
            using CancellationTokenSource limit = new(HelloTimeout, _options.Time);
            member = await JacketConnection.HandshakeAsync(socket, limit.Token).ConfigureAwait(false);
            await (member switch
            {
                { Hello.Head.Version: not JacketProtocol.Version } => member.RefuseAsync(
                    $"The jacket uses protocol version {member.Hello.Head.Version}, and this server uses "
                    + $"{JacketProtocol.Version}. Use a Ccr that is at least as new as the one that started the "
                    + "program."),
                { Hello.Mode: HelloMode.Restore } => RestoreAsync(member),
                _ => WelcomeAsync(member),
            }).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or SocketException
            or OperationCanceledException)
        {
            _options.Events.ProgramRejected(e.Message);
            member?.Dispose(); // it may be the group's program already: who waits for it is told
            socket.Dispose();
        }
    }

    private async Task WelcomeAsync(JacketConnection member)
    {
        bool isNew = _member?.Pid != member.Pid;
        string? why = member.Hello.Mode == HelloMode.Join ? null : TryTake(member, () =>
        {
            if (member.Hello.Mode == HelloMode.Run)
            {
                _store.Forget();
                if (isNew && _store.Restartable().Length == 0)
                {
                    _options.Folder.ForgetRun(keepsInputs: true); // an earlier one, whose clock was another one
                }
            }
            else
            {
                ContinueFrom((long)member.Hello.Head.LastNumber);
            }
        });
        if (why is not null)
        {
            await member.RefuseAsync(why).ConfigureAwait(false);
            return;
        }

        await member.SendAsync(Frame.Of(FrameType.Welcome, new WelcomeBody { Version = JacketProtocol.Version }))
            .ConfigureAwait(false);
        Present(member);
    }

    private async Task RestoreAsync(JacketConnection member)
    {
        if (Volatile.Read(ref _restore) is not { } restore || !restore.TryTake(member))
        {
            await member.RefuseAsync("No restart of this group is in progress.").ConfigureAwait(false);
            return;
        }

        // Once it has its plan it may run and be seen to run, before its word that it does is read here.
        member.NoteIn(_options.Folder);
        if (!await restore.BuildAsync(member, _stopping.Token).ConfigureAwait(false)
            || !await restore.TellBuiltAsync(_options.Participants, _stopping.Token).ConfigureAwait(false))
        {
            return;
        }

        RestoredAt = _options.Time.GetTimestamp();
        _store.Continue(restore.IsEdited ? null : restore.Image);
        if (restore.BySlot.TryGetValue(MemberHead.FirstSlot, out JacketConnection? first))
        {
            TryTake(first, static () => { });
        }

        foreach (JacketConnection built in restore.BySlot.Values.Where(one => one.Slot > MemberHead.InitSlot))
        {
            All.Add(built);
        }

        JacketConnection? waiting =
            restore.BySlot.GetValueOrDefault(MemberHead.InitSlot) ?? (_options.HasOutboundDoor ? first : null);
        await (waiting?.ResumeAsync(0) ?? Task.CompletedTask).ConfigureAwait(false);
        if (first is not null)
        {
            Present(first);
        }

        Volatile.Write(ref _restore, null);
        restore.Restored.TrySetResult();
    }

    /// <summary>Null, or why it cannot be the group's program.</summary>
    private string? TryTake(JacketConnection member, Action taken)
    {
        lock (_lock)
        {
            if (_member is { IsLost: false } && _member.Pid != member.Pid && _options.Folder.Member == _member.Pid)
            {
                return $"The group '{_options.Folder.Name}' already has a program, process {_member.Pid}. This "
                    + "process runs without checkpoints.";
            }

            if (_member?.Pid == member.Pid && member.Hello.Mode == HelloMode.Run)
            {
                LaunchRecord.Rewrite(_options.Folder.LaunchRecord, member.Hello); // it has become another program
            }

            _member?.Dispose();
            _member = member;
            member.Slot = MemberHead.FirstSlot;
            member.NoteIn(_options.Folder);
            taken();
            return null;
        }
    }

    private void Present(JacketConnection member)
    {
        if (member.Hello.Mode != HelloMode.Restore)
        {
            member.Receive();
        }

        lock (_lock)
        {
            member.IsPresent = true;
            if (!member.IsLost) // else it may be here again already, as another program
            {
                All.Add(member);
            }

            if (member.Slot == MemberHead.FirstSlot)
            {
                _arrived.SetResult();
                _arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }
        }
    }

    /// <summary>
    /// The program has reconnected. Its next checkpoint builds on its last one if that is stored, and is a full one
    /// otherwise.
    /// </summary>
    private void ContinueFrom(long lastNumber)
    {
        if (lastNumber != 0 && _store.Live?.Number == lastNumber)
        {
            return;
        }

        _store.Forget();
        if (lastNumber != 0 && _store.Read(state => state[lastNumber]) is not null)
        {
            try
            {
                _store.Continue(_store.Segments.ImageOf(lastNumber));
            }
            catch (InvalidDataException e)
            {
                _options.Events.NextCheckpointIsFull(e.Message);
            }
        }
    }
}
