using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Databases.Branches.Sharing;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>
/// Executes the application's statements in a session, one at a time. A statement waits for the one that is running,
/// and for a limited time for the transaction or reader of another connection. It does not wait for a reader of its own
/// connection.
/// </summary>
[SuppressMessage(
    "Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to dispose of.")]
internal sealed class XaStatements(string database, XaBranch? branch, TimeProvider time)
{
    /// <summary>Limited, because the waiting code may be the code that reads.</summary>
    private static readonly TimeSpan ReaderTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan IdleTransactionTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan NestingTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DisposalTimeout = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(1);

    private readonly SemaphoreSlim _free = new(1, 1);
    private DbDataReader? _reader;
    private List<DbDataReader>? _openReaders;
    private ManagedStatement? _readerOf;
    private SavepointStack? _savepoints;
    private SharedSettings? _settings;
    private bool _keepsCommands, _isTagged, _isUsedDirectly;
    private object? _atWork;
    private int _count;

    public SavepointStack Savepoints => _savepoints ?? LazyInitializer.EnsureInitialized(ref _savepoints, NewStack);

    public UndoneStatements Undone => field ??= new();

    /// <summary>Null for an engine without them. Most branches never need them.</summary>
    public SharedSettings? Settings
    {
        get
        {
            lock (_free)
            {
                return _settings ??= SettingsSql is { } sql ? SharedSettings.Of(branch!, sql, _isUsedDirectly) : null;
            }
        }
    }

    /// <summary>The sidecar sets it, because it follows its connections' settings itself.</summary>
    public IDeferredTriggers? Triggers { get => field ?? _settings; set; }

    /// <summary>The settings, if a rollback to a savepoint undoes their changes.</summary>
    public SharedSettings? TransactionalSettings => SettingsSql is { IsTransactional: true } ? Settings : null;

    /// <inheritdoc cref="DecisionDialect.AllowsOpenReaders"/>
    public bool AllowsOpenReaders { get; init; }

    public bool HasOpenReader => _reader is { IsClosed: false };

    public bool IsBusy => Volatile.Read(ref _atWork) is not null || HasOpenReader;

    /// <summary>The number of statements that have begun.</summary>
    public int Count => Volatile.Read(ref _count);

    private SettingsSql? SettingsSql => branch?.Where.Engine.SessionSettings;

    /// <summary>True if the reader of a statement before the current one is still open.</summary>
    public bool HasEarlierReader() => _openReaders?.Exists(static one => !one.IsClosed) == true;

    /// <summary>Does the work. After the commit, the result tells whether a savepoint has undone it.</summary>
    public async Task<Func<bool>> TrackAsync(Func<Task> work)
    {
        int before = Count;
        await work().ConfigureAwait(false);
        int after = Count;
        return () => Undone.Covers(before, after);
    }

    /// <summary>A library gets a driver's connection on the session. Its statements take no turns.</summary>
    public void Lend(DbConnection lent)
    {
        Blocking.Enter(_free);
        try
        {
            Blocking.Run(WaitForTransactionAsync(owner: null, CancellationToken.None));
            Interlocked.Exchange(ref _atWork, lent); // the end of the branch waits for the queries below
            branch!.ThrowUnlessActive();
            branch.Lend();
            branch.NoteStatement(null, callsRoutine: false);
            Settings?.Lend(lent);
            Savepoints.Lends(lent);
        }
        finally
        {
            End();
        }
    }

    /// <param name="statement">What is executed.</param>
    /// <param name="execute">Executes it.</param>
    /// <param name="owner">The connection that it comes from.</param>
    /// <param name="by">The application's command or batch; null for what changes no data.</param>
    public T Run<TStatement, T>(
        TStatement statement, Func<TStatement, T> execute, IStatementOwner? owner, ManagedStatement? by)
    {
        branch?.ThrowUnlessActive();

        // It may wait for a lock whose holder needs the thread pool to commit.
        using BlockedThreads.Region blocked = branch is null ? default : BlockedThreads.Enter();
        Blocking.Enter(_free);
        try
        {
            Blocking.Run(WaitForTransactionAsync(owner, CancellationToken.None));
            if (IsReadByOther(owner))
            {
                Blocking.Run(WaitForReaderAsync(owner, CancellationToken.None));
            }

            Begin(statement);
            SqlScript sql = Blocking.Run(ScanAsync(statement, owner, blocks: true, CancellationToken.None));
            Admit(sql, by);
            SettingEffects? effects = EffectsOf(sql, by);
            Blocking.Run(ApplySettingsAsync(statement, sql, effects, owner, blocks: true, CancellationToken.None));
            Blocking.Run(NoteEffectsAsync(effects, blocks: true, CancellationToken.None));
            Blocking.Run(GuardAsync(sql, by, CancellationToken.None));
            T result = Keep(DriverSpans.StartOwn(statement, execute, static (own, run) => run(own)), by);
            Blocking.Run(RecordSettingsAsync(effects, owner, blocks: true, CancellationToken.None));
            return result;
        }
        catch (Exception e) when (branch?.NeedsInquiry(e) == true)
        {
            Blocking.Run(branch.InquireAsync(e));
            if (branch.Explain(e) is { } ended)
            {
                throw ended;
            }

            throw;
        }
        catch (Exception e) when (branch?.Explain(e) is { } ended)
        {
            throw ended;
        }
        finally
        {
            End();
        }
    }

    public async Task<T> RunAsync<TStatement, T>(
        TStatement statement, Func<TStatement, CancellationToken, Task<T>> execute, IStatementOwner? owner,
        ManagedStatement? by, CancellationToken cancellation)
    {
        branch?.ThrowUnlessActive();
        await _free.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            await WaitForTransactionAsync(owner, cancellation).ConfigureAwait(false);
            if (IsReadByOther(owner))
            {
                await WaitForReaderAsync(owner, cancellation).ConfigureAwait(false);
            }

            Begin(statement);
            SqlScript sql = await ScanAsync(statement, owner, blocks: false, cancellation).ConfigureAwait(false);
            Admit(sql, by);
            SettingEffects? effects = EffectsOf(sql, by);
            await ApplySettingsAsync(statement, sql, effects, owner, blocks: false, cancellation).ConfigureAwait(false);
            await NoteEffectsAsync(effects, blocks: false, cancellation).ConfigureAwait(false);
            await GuardAsync(sql, by, cancellation).ConfigureAwait(false);
            T result = Keep(await DriverSpans.StartOwn(statement, cancellation, execute).ConfigureAwait(false), by);
            await RecordSettingsAsync(effects, owner, blocks: false, CancellationToken.None).ConfigureAwait(false);
            return result;
        }
        catch (Exception e) when (branch?.NeedsInquiry(e) == true)
        {
            await branch.InquireAsync(e).ConfigureAwait(false);
            if (branch.Explain(e) is { } ended)
            {
                throw ended;
            }

            throw;
        }
        catch (Exception e) when (branch?.Explain(e) is { } ended)
        {
            throw ended;
        }
        finally
        {
            End();
            await SocketThread.LeaveAsync();
        }
    }

    /// <summary>
    /// The branch takes no statement any more: waits for the one at work, and closes a reader that was left open.
    /// </summary>
    /// <param name="cancels">What is at work is of no use any more; it gets some seconds to end.</param>
    public ValueTask StopAsync(bool cancels) =>
        _reader is null && _atWork is null && _openReaders is null ? ValueTask.CompletedTask : StopWorkAsync(cancels);

    private async ValueTask StopWorkAsync(bool cancels)
    {
        try
        {
            if (cancels)
            {
                Cancel();
            }

            Task free = _free.WaitAsync();
            await (cancels ? free.WaitAsync(ClientLimits.RequestStopPatience, time) : free).ConfigureAwait(false);
            _free.Release(); // who waited finds the branch over
            foreach (DbDataReader earlier in Interlocked.Exchange(ref _openReaders, null) ?? [])
            {
                await (earlier.IsClosed ? Task.CompletedTask : earlier.CloseAsync()).ConfigureAwait(false);
            }

            if (Interlocked.Exchange(ref _reader, null) is { } last
                && branch?.Connection.Inner.State == ConnectionState.Open)
            {
                await (last.IsClosed ? Task.CompletedTask : last.CloseAsync()).ConfigureAwait(false);
                DriverTraits.Detach(last); // or its holder would read the rows of the session's next user
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            // It does not end, or is broken: what is said next will fail, and tells.
        }
    }

    /// <summary>Called in a statement's turn. The other connection's statements get their turns meanwhile.</summary>
    private async ValueTask<bool> WaitForTransactionAsync(IStatementOwner? owner, CancellationToken cancellation)
    {
        (int count, long since) = (_count - 1, 0);
        while (_savepoints?.Blocking(owner) is { } other && branch is { IsActive: true })
        {
            (count, since) = count == _count ? (count, since) : (_count, time.GetTimestamp());
            if (!KeepsWaiting(other.Owner.IsStrict || owner is { IsStrict: true }, time.GetElapsedTime(since)))
            {
                break;
            }

            _free.Release();
            try
            {
                await Task.Delay(PollInterval, time, cancellation).ConfigureAwait(false);
            }
            finally
            {
                await _free.WaitAsync(CancellationToken.None).ConfigureAwait(false);
            }
        }

        return true;
    }

    /// <summary>
    /// A transaction that stays idle was probably begun by the waiting code. That code may still commit it. So a
    /// process waits once, and from then on only a rollback that would undo the waiting code's work is rejected.
    /// </summary>
    private bool KeepsWaiting(bool isStrict, TimeSpan idle)
    {
        if (!isStrict)
        {
            return !(branch!.Where.NestsConnections |= idle >= NestingTimeout);
        }

        return idle < IdleTransactionTimeout ? true : throw new InvalidOperationException(
            $"Another connection to {database} has a transaction, and both share one session, so nothing was executed. "
            + "Commit or roll back that transaction first, or do this work on its connection. To undo the work of "
            + "several connections, use RunInSavepointAsync.");
    }

    /// <summary>
    /// Drivers use one reader object for all statements of a session, and libraries close it before they dispose of
    /// it. So a closed reader is free only when its command is disposed of too, or its connection is closed.
    /// </summary>
    private bool IsReadByOther(IStatementOwner? owner) => (!AllowsOpenReaders || _readerOf?.Owner?.Name != owner?.Name)
        && _reader is { } reader && _readerOf is { Owner: { } other } command && other != owner && (!reader.IsClosed
            || !(command.IsDisposed || _keepsCommands || other.Connection.State == ConnectionState.Closed));

    private async ValueTask<bool> WaitForReaderAsync(IStatementOwner? owner, CancellationToken cancellation)
    {
        long since = time.GetTimestamp(), lastOpen = since;
        while (IsReadByOther(owner) && branch?.IsActive != false && time.GetElapsedTime(since) < ReaderTimeout)
        {
            lastOpen = HasOpenReader ? time.GetTimestamp() : lastOpen;
            _keepsCommands |= time.GetElapsedTime(lastOpen) > DisposalTimeout; // this program need not wait again
            await Task.Delay(PollInterval, time, cancellation).ConfigureAwait(false);
        }

        return true;
    }

    private void Begin(object? statement)
    {
        _atWork = statement;
        _count++;
        branch?.Watch?.Executing = database;
        Interlocked.MemoryBarrier(); // either the branch sees it here, or it sees the branch's end
        branch?.ThrowUnlessActive();
        if (AllowsOpenReaders && HasOpenReader)
        {
            (_openReaders ??= []).RemoveAll(static one => one.IsClosed);
            _openReaders.Add(_reader!);
        }
        else if (HasOpenReader)
        {
            throw new InvalidOperationException(
                $"A reader is open on the connection to {database}, and a session runs one statement at a time: read "
                + "it to its end first (for example into a list), and dispose of it.");
        }

        _reader = null;
    }

    /// <summary>Finds the scanner that reads a statement as its session will. Only a rare text needs a query.</summary>
    private async ValueTask<SqlScript> ScanAsync(
        object? statement, IStatementOwner? owner, bool blocks, CancellationToken cancellation)
    {
        if ((branch is null ? owner?.Outside : (branch.Where.Engine, branch.Inner)) is not var (engine, session))
        {
            return SqlScript.Empty;
        }

        string text = SqlScript.TextOf(statement);
        bool isOpen = session.State == ConnectionState.Open;
        SqlScanner[] scanners = engine.ScannersFor(text, isOpen ? session : null);
        if (scanners.Length == 1 || !isOpen || engine.SessionSettings is not { } sql)
        {
            return new(text, scanners[0]);
        }

        // The session may have the settings of another connection.
        if (NeedsSettings(effects: null, owner) && Settings is { } settings)
        {
            await settings.ApplyAsync(SqlScript.Empty, null, owner, blocks, cancellation).ConfigureAwait(false);
        }

        SqlScanner? asked = await sql.AskScannerAsync(new(session, blocks, cancellation), text).ConfigureAwait(false);
        return new(text, asked ?? scanners[0]);
    }

    private void Admit(SqlScript sql, ManagedStatement? by)
    {
        branch?.ThrowIfEnds(by?.Driver, sql.Scanner);
        if (by is not null)
        {
            (branch is null ? null : Savepoint.Of(branch.Name.Action))?.ThrowIfUndone();
            _savepoints?.Executes(by.Owner);
        }

        if (!_isTagged && branch?.Where is { Sessions.Pins: true, SessionTag: { } tag } pooled)
        {
            _isTagged = pooled.Engine.TagTransaction(branch.Connection.Inner, tag, sql);
        }
    }

    private ValueTask<bool> GuardAsync(SqlScript sql, ManagedStatement? by, CancellationToken cancellation) =>
        branch is null || by is null ? default : branch.GuardAsync(sql, cancellation);

    private ValueTask<bool> NoteEffectsAsync(SettingEffects? effects, bool blocks, CancellationToken cancellation) =>
        effects is not null && branch?.Effects is { } noted ? noted.NoteAsync(effects, blocks, cancellation) : default;

    private SavepointStack NewStack() => new(database);

    private SettingEffects? EffectsOf(SqlScript sql, ManagedStatement? by) =>
        (SettingsSql ?? by?.Owner?.Lasting?.Sql)?.EffectsOf(by?.Driver, sql);

    private async ValueTask<bool> ApplySettingsAsync(
        object? statement, SqlScript sql, SettingEffects? effects, IStatementOwner? owner, bool blocks,
        CancellationToken cancellation)
    {
        if (RunAttempt.Fence is { HasFailed: true } && branch?.Connection.Scope is not null
            && statement is IDriverStatement)
        {
            await OutsideStatements.CheckInScopeAsync(database, sql, effects is { Calls.Count: > 0 })
                .ConfigureAwait(false);
        }

        if (statement is IDriverStatement)
        {
            branch?.NoteStatement(sql, effects is { Calls.Count: > 0 });
        }

        if (branch is { Local: not null })
        {
            return await branch.OnePhase!.BeforeStatementAsync(statement, sql, owner, blocks, cancellation)
                .ConfigureAwait(false);
        }

        if (branch is null && owner is not null && statement is IDriverStatement)
        {
            await owner.BeforeOutsideAsync(sql, effects, blocks).ConfigureAwait(false);
        }

        if (owner?.Lasting is { HasLost: true } lasting)
        {
            await lasting.ThrowIfLostAsync(sql, effects, Settings?.SessionOf(blocks, cancellation))
                .ConfigureAwait(false);
        }

        // Ccr's own questions, savepoints and messages take the session as it is.
        return statement is not (XaBranch or BranchSavepoint) && NeedsSettings(effects, owner)
            && Settings is { } settings && (owner?.Settings is not null || !SettingsSql!.IsOfOutbox(sql))
            && await settings.ApplyAsync(sql, effects, owner, blocks, cancellation).ConfigureAwait(false);
    }

    /// <summary>False while only the branch's own connection has worked, and has touched no setting.</summary>
    private bool NeedsSettings(SettingEffects? effects, IStatementOwner? owner)
    {
        lock (_free)
        {
            bool isNeeded = _settings is not null || effects is not null || owner?.Settings is not null;
            _isUsedDirectly |= !isNeeded;
            return isNeeded;
        }
    }

    private ValueTask<bool> RecordSettingsAsync(
        SettingEffects? effects, IStatementOwner? owner, bool blocks, CancellationToken cancellation)
    {
        if (effects is null)
        {
            return default;
        }

        owner?.Executed(effects);
        return Settings is null || _reader is not null ? default : Settings.ExecutedAsync(blocks, cancellation);
    }

    private T Keep<T>(T result, ManagedStatement? by)
    {
        (_reader, _readerOf) = (result as DbDataReader, by);
        if (_reader is not null || _openReaders is not null)
        {
            branch?.OnePhase?.OpenedReader();
        }

        return result;
    }

    private void End()
    {
        _atWork = null;
        branch?.Watch?.Executing = null;
        _free.Release();
    }

    public void Cancel()
    {
        branch?.Local?.Interrupt();
        object? statement = _atWork;
        (statement as DbCommand)?.Cancel();
        (statement as DbBatch)?.Cancel();
    }
}
