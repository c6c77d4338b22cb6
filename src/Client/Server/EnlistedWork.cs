using System.Diagnostics;
using Ccr.Client.Ending;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// The enlisted branches below one branch of a Server: taken while requests work in it, prepared once, ended one by
/// one. A connection that a request works with is not released until the request is over.
/// </summary>
internal sealed class EnlistedWork(BranchContext context)
{
    private const string RolledBack =
        "The caller's transaction was rolled back while this handler was running. Nothing was committed.";

    private const int HandlersLengthMax = 2_000;

    private static readonly TimeSpan CancellationTimeout = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly List<EnlistedBelow> _all = [];
    private EnlistedReport? _report;
    private EnlistedBranches? _branches;
    private ManagerSession? _session;
    private ActivityContext _trace;
    private Task _preparing = Task.CompletedTask;
    private bool _isShut;
    private string? _handlers;

    public BranchContext Context { get; } = context;

    /// <summary>True while something is enlisted that was neither prepared nor ended.</summary>
    public bool HasUnprepared
    {
        get
        {
            lock (_lock)
            {
                return _all.Exists(a => !a.IsPrepared);
            }
        }
    }

    public EnlistedBelow[] Prepared
    {
        get
        {
            lock (_lock)
            {
                return [.. _all.Where(a => a.IsPrepared)];
            }
        }
    }

    /// <summary>True when the manager knows of a branch below.</summary>
    public bool HasWriters
    {
        get
        {
            lock (_lock)
            {
                return _report is { IsEmpty: false };
            }
        }
    }

    /// <summary>The manager is told before the branch is used for the first time; nothing is waited for.</summary>
    /// <exception cref="CcrRefusedException">The Server's branch has voted or ended, or a limit is hit.</exception>
    public void Add(ManagerSession session, IApplicationBranch branch, Action<EnlistedBelow> register)
    {
        lock (_lock)
        {
            if (_isShut || (_session is not null && _session != session))
            {
                throw new CcrRefusedException(new Refusal(RefusalCode.NotBegun,
                    $"The branch {Context} is prepared or finished: nothing can be enlisted in it any more."));
            }

            _session = session;
            _report ??= new EnlistedReport(session, Context.Action, Context.Branch);
            if (branch is not ISessionBranch && !branch.IsReadOnly
                && _report.Check([new(branch.Database, branch.Branch, branch.Note)]) is { } limit)
            {
                throw new CcrRefusedException(limit);
            }

            _branches ??= new EnlistedBranches(_report) { KeepFailed = KeepFailed };
            EnlistedBelow enlisted = new(this, session, branch);
            register(enlisted); // orders may come as soon as it is enlisted
            _all.Add(enlisted);
            _trace = Activity.Current?.Context ?? _trace;
            _branches.Add(branch);
            _branches.Enlist(timeoutMs: 0);
        }
    }

    /// <summary>Reports all branches once more, to a manager that has ignored them.</summary>
    public void EnlistAgain()
    {
        lock (_lock)
        {
            _report!.Reset();
            _branches!.Enlist(timeoutMs: 0);
        }
    }

    public IApplicationBranch[] ListBranches()
    {
        lock (_lock)
        {
            return [.. _all.Select(one => one.Branch)];
        }
    }

    public IApplicationBranch? Find(string database)
    {
        lock (_lock)
        {
            return _all.Find(a => a.Branch.Database == database && !a.IsRetired)?.Branch;
        }
    }

    /// <summary>Hides a branch from <see cref="Find"/>. Returns false if it was hidden before.</summary>
    public bool TryRetire(IApplicationBranch branch)
    {
        lock (_lock)
        {
            EnlistedBelow? found = _all.Find(one => one.Branch == branch && !one.IsRetired);
            found?.IsRetired = true;
            return found is not null;
        }
    }

    /// <inheritdoc cref="ISessionBranch.NoteError"/>
    public void NoteError(Exception error)
    {
        lock (_lock)
        {
            _all.ForEach(one => (one.Branch as ISessionBranch)?.NoteError(error));
        }
    }

    /// <summary>
    /// Names the handler of a request, such as its route. Handlers that have lately only read save their PREPARE. The
    /// others keep it, because PostgreSQL's PREPARE also rejects a pending NOTIFY, which no query can see.
    /// </summary>
    public void NoteHandler(string name)
    {
        lock (_lock)
        {
            _handlers = _handlers is null ? name + "\n"
                : _handlers.Length > HandlersLengthMax || ("\n" + _handlers).Contains($"\n{name}\n") ? _handlers
                : $"{_handlers}{name}\n";
        }
    }

    /// <summary>Takes no branches any more.</summary>
    public void Shut()
    {
        lock (_lock)
        {
            _isShut = true;
        }
    }

    /// <summary>Prepares all, side by side; orders that come meanwhile wait.</summary>
    public async ValueTask<BranchVote> PrepareAsync(
        ReadOnlyHistory history, Action<EnlistedBelow> forget, CancellationToken cancellation)
    {
        EnlistedBranches? branches;
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            _isShut = true;
            branches = _branches;
            if (branches is null || _all.Count == 0)
            {
                return BranchVote.NoChange;
            }

            _preparing = done.Task;
        }

        try
        {
            using Activity? span = StartSpan("Prepare", null);
            string? kind = _handlers is { Length: <= HandlersLengthMax } ? _handlers + branches.Databases : null;
            bool namesCaller = Context is { HasOnlyEnlistedWork: true, OfferedCall: { } call }
                && branches.OnlyWriter is ISessionBranch only && only.TryNameCaller(call);
            Refusal? why = await branches.PrepareAsync(
                kind is null ? null : history, kind ?? "", kind is not null && history.Expects(kind), cancellation)
                .ConfigureAwait(false);
            lock (_lock)
            {
                foreach (EnlistedBelow enlisted in _all)
                {
                    enlisted.IsPrepared = branches.Holds(enlisted.Branch);
                    enlisted.OverUnlessPrepared();
                }

                if (why is null)
                {
                    _all.FindAll(a => !a.IsPrepared).ForEach(forget);
                    _all.RemoveAll(a => !a.IsPrepared);
                }
            }

            if (why is not null)
            {
                if (branches.Unanswered is { } running)
                {
                    // The vote would start the caller's retry.
                    await Task.WhenAny(
                        running.WaitAsync(UnansweredPrepares.DefaultTimeout, Context.ServerOptions.Time, cancellation),
                        Context.RollbackOrdered).ConfigureAwait(false);
                }

                return BranchVote.Refuse(why); // the manager orders their ends
            }

            branches.TellPrepared(namesCaller); // in front of this Server's own vote, on the same session
            return BranchVote.NoChange;
        }
        finally
        {
            done.TrySetResult();
        }
    }

    /// <summary>Ends one of them, once; who asks again gets the same answer.</summary>
    public async Task<BranchEnd> EndAsync(EnlistedBelow enlisted, bool commit, CcrServerOptions options)
    {
        if (enlisted.TryClaim())
        {
            enlisted.IsCommitOrdered = commit;
            await _preparing.ConfigureAwait(false);
            try
            {
                BranchEnd end;
                using (StartSpan(commit ? "Commit" : "Rollback", enlisted.Branch.Database))
                {
                    end = await EndClaimedAsync(enlisted, commit, options).ConfigureAwait(false);
                }

                enlisted.Ended(end);
            }
            catch (Exception e)
            {
                options.Lines.Warn($"{options.Name}: the end of {enlisted.Branch.Branch} failed, and is left to the "
                    + $"manager: {e}");
                enlisted.Ended(BranchEnd.HandedOver);
            }

            Context.Fence.End(hasCommitted: commit);
        }

        return await enlisted.End.ConfigureAwait(false);
    }

    /// <summary>The Server's own branch is rolled back: so is all that is not prepared, ordered or not.</summary>
    public async Task<IReadOnlyList<EnlistedBelow>> EndUnpreparedAsync(CcrServerOptions options)
    {
        Shut();
        await _preparing.ConfigureAwait(false);
        EnlistedBelow[] unprepared;
        lock (_lock)
        {
            unprepared = [.. _all.Where(a => !a.IsPrepared)];
        }

        await Task.WhenAll(unprepared.Select(a => EndAsync(a, commit: false, options))).ConfigureAwait(false);
        return unprepared;
    }

    /// <summary>Waits briefly for the rollbacks that may be incomplete, because those forbid a retry.</summary>
    public async Task AwaitDoubtfulRollbacksAsync()
    {
        Task[] ends;
        lock (_lock)
        {
            ends = [.. _all.Where(a => !a.IsPrepared && a.Branch is ISessionBranch { MayKeepWrites: true })
                .Select(a => a.End)];
        }

        await Task.WhenAll(ends).WaitAsync(ClientLimits.AnswerPatience, Context.ServerOptions.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>The session is lost: the manager sees to what is prepared, closing undoes the rest.</summary>
    public async Task AbandonAsync(EnlistedBelow enlisted)
    {
        Shut();
        if (enlisted.TryClaim())
        {
            await _preparing.ConfigureAwait(false);
            await StopRequestsAsync(enlisted.Branch).ConfigureAwait(false);
            await enlisted.Branch.AbandonAsync().ConfigureAwait(false);
            enlisted.Ended(BranchEnd.HandedOver);
        }
    }

    /// <summary>
    /// The manager gets this end when it orders the rollback. Reported now, it would overtake the vote, which has the
    /// database's error.
    /// </summary>
    private void KeepFailed(BranchId branch, BranchEnd end)
    {
        lock (_lock)
        {
            if (_all.Find(one => one.Branch.Branch == branch) is { } failed)
            {
                failed.TryClaim();
                failed.Ended(end);
            }
        }
    }

    /// <summary>Waits for the requests. If they ignore their token, the database ends the branch's session.</summary>
    private async Task StopRequestsAsync(IApplicationBranch branch)
    {
        CcrServerOptions options = Context.ServerOptions;
        Task over = Context.Slot.RequestsOverAsync();
        await over.WaitAsync(CancellationTimeout, options.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!over.IsCompleted && branch is ISessionBranch session)
        {
            await session.AbortAsync(RolledBack, options.Warnings).ConfigureAwait(false);
        }

        await over.ConfigureAwait(false);
    }

    private async ValueTask<BranchEnd> EndClaimedAsync(EnlistedBelow enlisted, bool commit, CcrServerOptions options)
    {
        if (commit)
        {
            if (LockOrder.HasLocks(enlisted.Branch))
            {
                await Task.WhenAll(Prepared.Where(other => LockOrder.Follows(enlisted.Branch, other.Branch))
                        .Select(Task (other) => other.End))
                    .WaitAsync(ClientLimits.AnswerPatience, options.Time)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return enlisted.IsPrepared
                ? await enlisted.Branch.CommitAsync(CancellationToken.None).ConfigureAwait(false)
                : BranchEnd.HandedOver;
        }

        Task over = StopRequestsAsync(enlisted.Branch);
        try
        {
            await over.WaitAsync(ClientLimits.RequestStopPatience, options.Time).ConfigureAwait(false);
            return await enlisted.Branch.RollbackAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // Its connection is at work: the database's Server watches it until it is over.
            _ = RollbackBehindAsync(over, enlisted.Branch);
            return BranchEnd.HandedOver;
        }
    }

    private static async Task RollbackBehindAsync(Task over, IApplicationBranch branch)
    {
        await over.ConfigureAwait(false);
        await branch.RollbackAsync(CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>The manager's orders carry no trace, so they join that of the request that began the work.</summary>
    private Activity? StartSpan(string step, string? database)
    {
        try
        {
            Activity? span = _trace == default
                ? null
                : CcrTelemetry.Source.StartActivity("ccr.branch", ActivityKind.Internal, _trace);
            span?.DisplayName = database is null ? step : $"{step}: {database}";
            return span?.SetTag("ccr.action.id", Context.Action.ToString()).SetTag("ccr.step", step)
                .SetTag("ccr.database", database);
        }
        catch (Exception)
        {
            return null; // a listener is foreign code, and must not decide a transaction
        }
    }
}
