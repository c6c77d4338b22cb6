using System.Data;
using System.Data.Common;
using Ccr.Databases.Branches.Application;
using Ccr.Databases.Branches.Sharing;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// What BeginTransaction gives on a managed connection: a part of the branch, from a savepoint on. Committed, it stays
/// in the branch, which the atomic action ends; rolled back, the branch is as it was when the part began.
/// </summary>
internal sealed class XaTransaction : DbTransaction
{
    private readonly XaConnection _connection;
    private readonly string _name;
    private bool _isOver;
    private bool _hasBegun;
    private bool _isCommitting;
    private SettingMarks.Mark? _mark;

    private XaTransaction(XaConnection connection, IStatementOwner owner, IsolationLevel isolation, string? name = null)
    {
        _connection = connection;
        _name = name ?? connection.NewPart();
        Owner = owner;
        IsolationLevel = isolation;
    }

    /// <inheritdoc/>
    public override IsolationLevel IsolationLevel { get; }

    /// <inheritdoc/>
    public override bool SupportsSavepoints => true;

    /// <summary>The connection on which it was begun.</summary>
    public IStatementOwner Owner { get; }

    /// <summary>The name of its savepoint.</summary>
    public string Name => _name;

    /// <summary>False for a savepoint that the program may never release. No connection waits for that.</summary>
    public bool HoldsSession { get; private init; } = true;

    public bool IsOver => _isOver;

    /// <summary>Another connection has executed a statement since it began.</summary>
    public bool CoversOthers { get; set; }

    /// <summary>Nobody waits for it any more, even if its savepoint could not be made or released.</summary>
    public bool HasEnded { get; private set; }

    /// <inheritdoc/>
    protected override DbConnection? DbConnection => _isOver ? null : _connection;

    /// <summary>True around SaveChanges. Its savepoint and its release are sent with the next statement.</summary>
    private bool IsOfSave { get; init; }

    private SavepointStack Stack => _connection.Statements.Savepoints;

    private SharedSettings? Settings => _connection.Statements.TransactionalSettings;

    private UndoneStatements Undone => _connection.Statements.Undone;

    private bool IsOpen => !_isOver && _connection.State == ConnectionState.Open;

    public static XaTransaction Begin(XaConnection connection, IStatementOwner owner, IsolationLevel isolation)
    {
        XaTransaction part =
            new(connection, owner, Blocking.Run(connection.LevelOfPartAsync(isolation, owner, CancellationToken.None)));
        Blocking.Run(part.BeginAsync(blocks: true, CancellationToken.None));
        return part;
    }

    public static async ValueTask<DbTransaction> BeginAsync(
        XaConnection connection, IStatementOwner owner, IsolationLevel isolation, CancellationToken cancellation)
    {
        XaTransaction part = new(
            connection, owner, await connection.LevelOfPartAsync(isolation, owner, cancellation).ConfigureAwait(false));
        await part.BeginAsync(blocks: false, cancellation).ConfigureAwait(false);
        return part;
    }

    /// <summary>The savepoint around a save of a DbContext. It has not begun yet.</summary>
    public static XaTransaction ForSave(XaConnection connection, IStatementOwner owner)
    {
        XaTransaction part = new(connection, owner, IsolationLevel.Unspecified) { IsOfSave = true };
        SaveFlow.Holds(part);
        return part;
    }

    /// <summary>A savepoint that the program sets in the transaction of a DbContext.</summary>
    public static XaTransaction ForSavepoint(XaConnection connection, IStatementOwner owner, string name) =>
        new(connection, owner, IsolationLevel.Unspecified, name) { HoldsSession = false };

    public async Task BeginAsync(bool blocks, CancellationToken cancellation)
    {
        await (blocks ? SayAsync(Beginning, blocks) : SayAsync(Beginning, cancellation)).ConfigureAwait(false);
        _hasBegun = true;
    }

    /// <inheritdoc/>
    public override void Commit() => Say(Over(Committing));

    /// <inheritdoc/>
    public override Task CommitAsync(CancellationToken cancellationToken = default) =>
        SayAsync(Over(Committing), cancellationToken);

    /// <inheritdoc/>
    public override void Rollback() => Undo(Over(RollingBack));

    /// <summary>Not cancelled: the work would stay in the branch.</summary>
    public override Task RollbackAsync(CancellationToken cancellationToken = default) => UndoAsync(Over(RollingBack));

    /// <inheritdoc/>
    public override void Save(string savepointName) => Say(() => Saving(savepointName));

    /// <inheritdoc/>
    public override Task SaveAsync(string savepointName, CancellationToken cancellationToken = default) =>
        SayAsync(() => Saving(savepointName), cancellationToken);

    /// <inheritdoc/>
    public override void Rollback(string savepointName) => Undo(() => RollingBackTo(savepointName));

    /// <inheritdoc/>
    public override Task RollbackAsync(string savepointName, CancellationToken cancellationToken = default) =>
        UndoAsync(() => RollingBackTo(savepointName));

    /// <inheritdoc/>
    public override void Release(string savepointName) => Say(() => Releasing(savepointName));

    /// <inheritdoc/>
    public override Task ReleaseAsync(string savepointName, CancellationToken cancellationToken = default) =>
        SayAsync(() => Releasing(savepointName), cancellationToken);

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        if (IsOpen)
        {
            try
            {
                await RollbackAsync(CancellationToken.None).ConfigureAwait(false);
            }
            catch (Exception e) when (XaDialect.IsOfDriver(e))
            {
                // The session is lost, a wider part was undone, or the action can only be rolled back now.
            }
        }

        await base.DisposeAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing && IsOpen)
        {
            try
            {
                Rollback();
            }
            catch (Exception e) when (XaDialect.IsOfDriver(e))
            {
                // As above.
            }
        }

        base.Dispose(disposing);
    }

    private Func<string?> Over(Func<string?> ending) => !Interlocked.Exchange(ref _isOver, true)
        ? ending
        : throw new InvalidOperationException("This transaction has already been committed or rolled back: begin "
            + "another.");

    private string? Beginning()
    {
        Stack.Push(this);
        _mark = IsOfSave || !HoldsSession ? null : Settings?.Begin(Owner);
        Undone.Save(_name, _connection.Statements.Count);
        return _connection.Savepoint("SAVEPOINT", Quoted(_name));
    }

    private string? Committing()
    {
        _isCommitting = true;
        if (!Stack.Commit(this))
        {
            return null;
        }

        Undone.Release(_name);
        return _connection.Savepoint("RELEASE SAVEPOINT", Quoted(_name));
    }

    private string? Saving(string savepoint)
    {
        string? text = Named("SAVEPOINT", savepoint);
        Undone.Save(savepoint, _connection.Statements.Count);
        return text;
    }

    private string? Releasing(string savepoint)
    {
        Undone.Release(savepoint);
        return Named("RELEASE SAVEPOINT", savepoint);
    }

    private string? RollingBack()
    {
        string? text = RollingBackTo(_name);
        Stack.Pop(this);
        if (_mark is not null)
        {
            Settings!.RollBack(_mark);
        }

        return text;
    }

    private string? RollingBackTo(string savepoint)
    {
        Stack.ThrowIfRollbackHitsOthers(this);
        Undone.RollBack(savepoint, _connection.Statements.Count);
        return Named("ROLLBACK TO SAVEPOINT", savepoint);
    }

    private string? Named(string verb, string savepoint)
    {
        Stack.Executes(Owner);
        return _connection.Savepoint(verb, Quoted(savepoint));
    }

    /// <summary>A plain name is left as it is, so that a statement of the application's own may use it too.</summary>
    private string Quoted(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        string quote = _connection.Engine.Quote.ToString();
        return name.All(static c => char.IsAsciiLetterOrDigit(c) || c == '_') && !char.IsAsciiDigit(name[0])
            ? name
            : quote + name.Replace(quote, quote + quote, StringComparison.Ordinal) + quote;
    }

    private void Undo(Func<string?> text) => Blocking.Run(UndoAsync(text, blocks: true));

    /// <summary>Rolling back what the server has rolled back already must not hide the error that caused it.</summary>
    private async Task UndoAsync(Func<string?> text, bool blocks = false)
    {
        try
        {
            await SayAsync(text, blocks).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            if (!_connection.IsRolledBackBy(e) && !await IsTransactionGoneAsync(e, blocks).ConfigureAwait(false))
            {
                ForbidCommit(e as InvalidOperationException);
                throw;
            }
        }
    }

    private async Task<bool> IsTransactionGoneAsync(Exception error, bool blocks)
    {
        try
        {
            await (_connection.Engine.TransactionProbeAfter(error) is { } probe
                ? SayAsync(() => probe, blocks)
                : Task.CompletedTask).ConfigureAwait(false);
            return false;
        }
        catch (DbException)
        {
            return true;
        }
    }

    private Task SayAsync(Func<string?> text, bool blocks)
    {
        if (!blocks)
        {
            return SayAsync(text, CancellationToken.None);
        }

        Say(text);
        return Task.CompletedTask;
    }

    /// <summary>A rollback was not executed, so the work that it should have undone must not be committed.</summary>
    private void ForbidCommit(InvalidOperationException? why)
    {
        if (why is not null && _connection.State == ConnectionState.Open)
        {
            _connection.Refuse(new Refusal(RefusalCode.Asked, why.Message));
        }
    }

    /// <summary>The text is chosen during the statement's turn; null: there is nothing to execute.</summary>
    private void Say(Func<string?> text)
    {
        using DbCommand command = _connection.CreateDriverCommand();
        try
        {
            _connection.Statements.Run(
                command, c => Blocking.Run(new ValueTask<int>(ExecuteAsync(c, text(), blocks: true, default))), Owner,
                by: null);
        }
        catch
        {
            HasEnded = _isOver || !_hasBegun;
            throw;
        }
    }

    private async Task SayAsync(Func<string?> text, CancellationToken cancellation)
    {
        using DbCommand command = _connection.CreateDriverCommand();
        try
        {
            await _connection.Statements.RunAsync(
                command, (c, cancel) => ExecuteAsync(c, text(), blocks: false, cancel), Owner, by: null, cancellation)
                .ConfigureAwait(false);
        }
        catch
        {
            HasEnded = _isOver || !_hasBegun;
            throw;
        }
    }

    private async Task<int> ExecuteAsync(DbCommand command, string? text, bool blocks, CancellationToken cancellation)
    {
        if (_isCommitting && _mark is not null)
        {
            await Settings!.CommitAsync(_mark, blocks, cancellation).ConfigureAwait(false);
        }

        if (text is null || (IsOfSave && !text.StartsWith("ROLLBACK", StringComparison.Ordinal)
            && DriverTraits.TrySendWithNext(_connection.Inner, text, hasRows: false)))
        {
            return 0;
        }

        command.CommandText = text;
        return await _connection.ExecuteSavepointAsync(command, blocks, cancellation).ConfigureAwait(false);
    }
}
