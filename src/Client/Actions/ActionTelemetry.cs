using System.Diagnostics;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// The spans and measurements of one action. Without a listener there is no such object, and no clock is read.
/// </summary>
internal sealed class ActionTelemetry
{
    private readonly long _begunAt = Stopwatch.GetTimestamp();
    private readonly bool _isCounted = CcrTelemetry.Active.Enabled; // a later listener must not count below zero
    private Activity? _span;
    private long _closingAt;
    private string? _decider;
    private int _ended;

    /// <summary>Null unless the console was open when the action began, or its span is recorded.</summary>
    public CommitSteps? Steps { get; private init; }

    /// <summary>Called from an asynchronous method, so that the caller's own span stays current for it.</summary>
    public static ActionTelemetry? Begin(AtomicActionId action)
    {
        if (!CcrTelemetry.HasListeners && !TransactionFeed.IsWatched)
        {
            return null;
        }

        Activity? span = CcrTelemetry.Source.StartActivity("ccr.action");
        ActionTelemetry begun = new()
        {
            _span = span,
            Steps = TransactionFeed.IsWatched || span is { IsAllDataRequested: true } ? new CommitSteps(action) : null,
        };
        if (span is { IsAllDataRequested: true })
        {
            span.SetTag("ccr.action.id", action.ToString());
        }

        if (begun._isCounted)
        {
            CcrTelemetry.Active.Add(1);
        }

        return begun;
    }

    /// <summary>Commitment is asked for. Calls no listener: the action's lock is held.</summary>
    public void Closing() => _closingAt = Stopwatch.GetTimestamp();

    public void IsDecidedByManager() => _decider = "manager";

    public void IsDecidedByDatabase() => _decider = "database";

    /// <summary>Counts the first time only. Null: the outcome is unknown.</summary>
    public void End(CcrOutcome? outcome, FailureReason? failure = null)
    {
        if (Interlocked.Exchange(ref _ended, 1) != 0)
        {
            return;
        }

        Activity? current = Activity.Current; // an action may end under another span than it began
        try
        {
            if (failure is not null && ErrorOf(outcome) is null)
            {
                // The program rolled back after an error. Its text can contain data, so the span gets only the code.
                _span?.SetTag("error.type", failure.Code).SetStatus(ActivityStatusCode.Error);
            }

            Record(outcome);
        }
        catch (Exception)
        {
            // A listener is foreign code: its failure must not look like that of a committed action.
        }
        finally
        {
            Activity.Current = current;
        }
    }

    private void Record(CcrOutcome? outcome)
    {
        Steps?.End(outcome, Stopwatch.GetElapsedTime(_begunAt));
        TagList tags = TagsOf(outcome);
        if (_isCounted)
        {
            CcrTelemetry.Active.Add(-1);
        }

        if (outcome is { Damages.Count: > 0 })
        {
            CcrTelemetry.Damages.Add(outcome.Damages.Count);
        }

        if (_closingAt != 0)
        {
            TimeSpan took = Stopwatch.GetElapsedTime(_closingAt);
            CcrTelemetry.CommitDuration.Record(took.TotalSeconds, tags);
            if (_span is not null)
            {
                Activity? commit = CcrTelemetry.Source.StartActivity(
                    "ccr.commit", ActivityKind.Internal, _span.Context, startTime: DateTimeOffset.UtcNow - took);
                AddParticipants(commit, tags, outcome);
                Stop(commit, tags, outcome);
            }
        }

        CcrTelemetry.ActionDuration.Record(Stopwatch.GetElapsedTime(_begunAt).TotalSeconds, tags);
        Stop(_span, tags, outcome);
    }

    /// <summary>A span for each step with a database. An only step is the commit's own span.</summary>
    private void AddParticipants(Activity? commit, in TagList tags, CcrOutcome? outcome)
    {
        if (commit is null || Steps?.Exchanges.ToList() is not { Count: > 1 } exchanges)
        {
            return;
        }

        foreach ((string database, TraceEvent request, TraceEvent response) in exchanges)
        {
            Activity? step = CcrTelemetry.Source.StartActivity(
                "ccr.branch", ActivityKind.Internal, commit.Context,
                [new("ccr.database", database), new("ccr.step", request.What), new("ccr.response", response.What)],
                startTime: DateTime.UnixEpoch.AddMicroseconds(request.TimeUs));
            step?.DisplayName = $"{request.What}: {database}";
            step?.SetEndTime(DateTime.UnixEpoch.AddMicroseconds(response.TimeUs));
            Stop(step, tags, outcome);
        }
    }

    private TagList TagsOf(CcrOutcome? outcome)
    {
        TagList tags = default;
        tags.Add("ccr.outcome", outcome is null ? "unknown" : outcome.IsCommitted ? "committed" : "rolled_back");
        if ((_decider ?? (outcome is { IsCommitted: true } ? "one_phase" : null)) is { } decider)
        {
            tags.Add("ccr.decider", decider);
        }

        if (ErrorOf(outcome) is { } error)
        {
            tags.Add("error.type", error);
        }

        return tags;
    }

    /// <summary>A rollback that the program asked for is no error.</summary>
    private static string? ErrorOf(CcrOutcome? outcome) => outcome switch
    {
        null => "OutcomeUnknown",
        { Damages.Count: > 0 } => "Damage",
        { Refusal.Code: not RefusalCode.Asked and var code } => code.ToString(),
        _ => null,
    };

    private static void Stop(Activity? span, in TagList tags, CcrOutcome? outcome)
    {
        foreach ((string name, object? value) in tags)
        {
            span?.SetTag(name, value);
        }

        if (ErrorOf(outcome) is not null)
        {
            span?.SetStatus(ActivityStatusCode.Error, outcome?.Refusal?.Text);
        }

        span?.Dispose();
    }
}
