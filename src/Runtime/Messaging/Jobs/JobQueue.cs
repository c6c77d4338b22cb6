using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Messaging;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>
/// The local, delayed and compensating messages of a running program (ADR 0050). Its loop does all the reading and
/// bookkeeping on one connection, and never waits for a handler.
/// </summary>
internal sealed class JobQueue
{
    /// <summary>How often the lanes are read, for the messages of other replicas.</summary>
    private const int SurveyMs = 500;

    /// <summary>How often a program without handlers looks for the tables, which it may never need.</summary>
    private const int AbsentMs = 60_000;

    private const int PauseMsMin = 100, PauseMsMax = 1_500;

    private readonly CcrSetup _setup;
    private readonly OutboxRelay _relay;
    private readonly RunningConsumers _consumers;
    private readonly JobSettler _settler;
    private readonly JobClaims _claims;
    private volatile bool _isReady;
    private long _surveyAtMs, _absentUntilMs;
    private Task _sweep = Task.CompletedTask;

    public JobQueue(CcrSetup setup, OutboxRelay relay, MessageDatabase[] others, RunningParts parts)
    {
        (_setup, _relay, _consumers) = (setup, relay, parts.Consumers);
        Table = new JobTable(Database.Statements, relay.Table.Application);
        Proofs = new CallProofs(Table);
        Workers = new JobWorkers(setup.Time);
        Compensations = new Compensations(this, relay);
        _settler = new JobSettler(this, others, parts, setup.Logger);
        _claims = new JobClaims(this);
    }

    public MessageDatabase Database => _relay.Database;

    public OutboxOrigin Origin => _relay.Origin;

    public JobTable Table { get; }

    public CallProofs Proofs { get; }

    public JobWorkers Workers { get; }

    public Compensations Compensations { get; }

    /// <summary>True until the last handler has ended.</summary>
    public bool IsRunning => Workers.IsOpen;

    /// <summary>True while this process knows something about a row that it has not stored.</summary>
    public bool HasOwnWork => Workers.HasResults;

    /// <summary>Why messages may wait, without a full stop. Null in a program that does not use the queue.</summary>
    public string? WhyWaiting => !_isReady ? null
        : _settler.WhyUnproven ?? Workers.WhyWaiting
            ?? "A handler may be slow or failing, or no running replica may have it";

    private long NowMs => _setup.Time.NowMs();

    /// <summary>The row of a new message.</summary>
    public JobRow RowOf(
        OutboxMessage message, string headers, string target, string action, string origin, bool compensates = false)
    {
        // The order of delayed messages is separate, so that they block no other message of their key.
        string? key = message is { Key: not null, NotBefore: not null } ? $"\0{message.Key}" : message.Key;
        long latestMs = DateTimeOffset.MaxValue.AddDays(-1).ToUnixTimeMilliseconds();
        return new JobRow
        {
            Id = message.Id,
            Destination = message.Destination,
            Key = message.Key,
            KeyHash = key is null ? null : Table.HashOf(key),
            Headers = headers,
            Body = message.Body.ToArray(),
            Action = action,
            Origin = origin,
            Target = target,
            Compensates = compensates,
            NeedsInbox = !message.HasNewId && !compensates,
            DueMs = message.NotBefore is { } due ? Math.Clamp(due.ToUnixTimeMilliseconds() + 1, 1, latestMs) : 0,
        };
    }

    /// <summary>Creates the tables, unless they are known to exist.</summary>
    public async ValueTask ProvideAsync(CancellationToken cancel)
    {
        if (!_isReady)
        {
            _isReady = await Database.UseDetachedAsync(
                connection => Database.Statements.JobTables.ProvideAsync(connection, isNeeded: true, cancel), cancel)
                .ConfigureAwait(false);
            Workers.Wake();
        }
    }

    /// <summary>Makes the next use check the tables again, because they may have been dropped.</summary>
    public void Forget() => _isReady = false;

    /// <summary>Returns false while there are no tables. Only a program with local destinations creates them.</summary>
    public async Task<bool> ExistsAsync(DbConnection connection, CancellationToken cancel)
    {
        if (_isReady || NowMs < Volatile.Read(ref _absentUntilMs))
        {
            return _isReady;
        }

        (MessageTables tables, bool isUser) = (Database.Statements.JobTables, _setup.Code.Routes.Local.Count > 0);
        try
        {
            if ((isUser || await tables.ExistAsync(connection, cancel).ConfigureAwait(false))
                && await tables.ProvideAsync(connection, isNeeded: false, cancel).ConfigureAwait(false))
            {
                return _isReady = true;
            }
        }
        catch (InvalidOperationException e) when (!isUser && e.InnerException is DbException)
        {
            // Tables that this user may not change are another application's.
            await JobTable.CommitAsync(connection, [], cancel).ConfigureAwait(false);
        }

        Volatile.Write(ref _absentUntilMs, isUser ? 0 : NowMs + AbsentMs);
        return false;
    }

    /// <summary>Takes the rows of a transaction that has committed in all databases.</summary>
    public void Committed(List<JobRow> rows) => rows.ForEach(Workers.Offer);

    /// <summary>Lets the handlers run. In a host they wait for its start, because a migration may come first.</summary>
    public void Start(CcrRuntime ccr, IHostApplicationLifetime? lifetime)
    {
        JobRun[] runs =
        [
            .. _setup.Code.Routes.Handlers.Values.Select(handler => new HandlerJobRun(ccr, this, handler)),
            new DueJobRun(ccr, this, JobTable.DueLocally),
            .. _relay.Sends ? [new DueJobRun(ccr, this, JobTable.DueForBroker)] : Array.Empty<JobRun>(),
        ];
        if (lifetime is null)
        {
            Open();
        }

        lifetime?.ApplicationStarted.Register(Open);
        lifetime?.ApplicationStopping.Register(Workers.Close);

        void Open()
        {
            foreach (Lane lane in Workers.Open(runs).Where(one => one.Run is HandlerJobRun))
            {
                _consumers.Add(lane);
            }
        }
    }

    /// <summary>Lets the running handlers finish, and starts no other.</summary>
    public Task StopHandlersAsync(CancellationToken hurry)
    {
        Array.ForEach(Workers.Lanes, _consumers.Remove);
        return Workers.StopAsync(hurry);
    }

    /// <summary>Runs until <paramref name="closing"/> is cancelled, and then stores what this process knows.</summary>
    public async Task RunAsync(CancellationToken closing, CancellationToken stop)
    {
        await _relay.Started.WaitAsync(closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        for (int failures = 0; !closing.IsCancellationRequested;)
        {
            failures = await TryStepAsync(failures, closing).ConfigureAwait(false) ? 0 : failures + 1;
            Task pause = failures == 0
                ? Workers.WaitAsync(_isReady ? _surveyAtMs : Math.Max(_surveyAtMs, _absentUntilMs), closing)
                : _setup.Time.DelayAsync(Math.Min(PauseMsMin << Math.Min(failures, 5), PauseMsMax), closing);
            await pause.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _surveyAtMs = long.MaxValue;
        for (bool works = true; works && HasOwnWork;)
        {
            works = await TryStepAsync(failures: 0, stop).ConfigureAwait(false) && _isReady;
        }

        await _sweep.ConfigureAwait(false);
    }

    private async Task<bool> TryStepAsync(int failures, CancellationToken stop)
    {
        if (!_isReady && NowMs < Volatile.Read(ref _absentUntilMs))
        {
            Workers.ForgetDueTimes();
            return true;
        }

        try
        {
            return await Database.UseAsync(connection => StepAsync(connection, stop), stop).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            bool isUsed = _isReady || _setup.Code.Routes.Local.Count > 0;
            if (MessageSql.IsMissingTable(e))
            {
                Forget();
            }

            // The first failure may be only a broken connection. A migration may still create a missing database.
            if (failures == 1 && isUsed && !stop.IsCancellationRequested && !Database.Kind.Store!.IsMissing(e))
            {
                MessagingLog.TablesFailing(_setup.Logger, "job queue", Database.Name, e.Message);
            }

            return false;
        }
    }

    private async Task<bool> StepAsync(DbConnection connection, CancellationToken stop)
    {
        if (!await Origin.ExistsAsync(connection, stop).ConfigureAwait(false)
            || !await ExistsAsync(connection, stop).ConfigureAwait(false))
        {
            _surveyAtMs = NowMs + OutboxRelay.SweepMs;
            Workers.ForgetDueTimes();
            return true;
        }

        Table.StoresUnicode = _relay.Table.StoresUnicode;
        await _settler.SettleOwnAsync(connection, Workers.TakeCommitted(), stop).ConfigureAwait(false);
        await _claims.StoreResultsAsync(connection, stop).ConfigureAwait(false);
        if (NowMs >= _surveyAtMs)
        {
            await SurveyAsync(connection, stop).ConfigureAwait(false);
        }

        foreach (Lane lane in Workers.Lanes)
        {
            await _claims.ClaimAsync(connection, lane, stop).ConfigureAwait(false);
        }

        return true;
    }

    private async Task SurveyAsync(DbConnection connection, CancellationToken stop)
    {
        Lane[] lanes = Workers.Lanes;
        List<long?> waits = await Table
            .SurveyAsync(connection, [JobTable.Unsettled, .. lanes.Select(lane => lane.Name)], stop)
            .ConfigureAwait(false);
        _surveyAtMs = NowMs + SurveyMs;
        foreach ((Lane lane, long? wait) in lanes.Zip(waits.Skip(1)).Where(one => one.Second < SurveyMs))
        {
            Workers.NoteDue(lane.Name, Math.Max(0, wait!.Value + 1));
        }

        if (waits[0] is null)
        {
            _settler.WhyUnproven = null;
        }
        else if (waits[0] <= 0 && _sweep.IsCompleted)
        {
            _sweep = _settler.SweepAsync(stop); // a proof can take seconds, and must delay no other message
        }
    }
}
