using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Messaging;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>The state of one lane in this process. The lock of its workers protects it.</summary>
internal sealed class Lane(JobRun run, Lock guard, TimeProvider time) : IConsumerSource
{
    /// <summary>One message may cause a provider's error. Only so many errors in a row slow the lane down.</summary>
    private const int FailuresOfOutage = 3;

    private const int PauseMsMin = 100, PauseMsMax = 2_000;

    private int _providerFailures;
    private long _waitingSinceMs;
    private string? _whyProviderDown;

    public JobRun Run => run;

    public string Name => run.Lane;

    /// <summary>The messages that this process has just committed, and that wait for a worker in memory.</summary>
    public Queue<(JobRow Row, long AtMs)> Offered { get; } = [];

    public int Working { get; set; }

    /// <summary>When the table is known to have a due row. long.MaxValue if it is not.</summary>
    public long DueAtMs { get; set; }

    /// <summary>The rows that the last claim has had to skip. The next one reads more, to get past them.</summary>
    public int Skipped { get; set; }

    public long PausedUntilMs { get; private set; }

    /// <summary>Why a database or a service that the handler needs is down. No message starts meanwhile.</summary>
    public string? WhyDown { get; private set; }

    public string? WhyWaiting => WhyDown ?? _whyProviderDown;

    public List<string> Hung { get; } = [];

    public long Duplicates { get; set; }

    /// <summary>The free workers after the pause. While a provider is down, one message at a time tries it.</summary>
    public int Free => WhyDown is not null ? 0 : (_whyProviderDown is null ? run.Concurrency : 1) - Working;

    public void SetDown(string? why)
    {
        _waitingSinceMs = WhyWaiting is null ? time.NowMs() : _waitingSinceMs;
        WhyDown = why;
    }

    /// <summary>Reports an attempt: with a reason if its provider was down, and with null otherwise.</summary>
    public void NoteProvider(string? whyDown)
    {
        _providerFailures = whyDown is null ? 0 : _providerFailures + 1;
        _waitingSinceMs = WhyWaiting is null ? time.NowMs() : _waitingSinceMs;
        _whyProviderDown = _providerFailures >= FailuresOfOutage ? whyDown : null;
        PausedUntilMs = _whyProviderDown is null ? 0
            : time.NowMs() + Math.Min(PauseMsMin << Math.Min(_providerFailures - FailuresOfOutage, 5), PauseMsMax);
    }

    public Task<ConsumerStatus> StatusAsync(CancellationToken cancellation)
    {
        lock (guard)
        {
            return Task.FromResult(new ConsumerStatus(run.Subject, ErrorQueue: "")
            {
                IsSubscribed = true,
                WhyWaiting = WhyDown, // a provider's outage shows in the backlog, which ends with its messages
                WaitingMs = WhyDown is null ? 0 : time.NowMs() - _waitingSinceMs,
                Parked = 0, // dead letters count for the outbox
                Duplicates = Duplicates,
                Hung = [.. Hung],
            });
        }
    }
}
