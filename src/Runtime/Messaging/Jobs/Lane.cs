using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Messaging;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>The state of one lane in this process. The lock of its workers protects it.</summary>
internal sealed class Lane(JobRun run, Lock guard, TimeProvider time) : IConsumerSource
{
    private long _waitingSinceMs;

    public JobRun Run => run;

    public string Name => run.Lane;

    /// <summary>The messages that this process has just committed, and that wait for a worker in memory.</summary>
    public Queue<(JobRow Row, long AtMs)> Offered { get; } = [];

    public int Working { get; set; }

    /// <summary>When the table is known to have a due row. long.MaxValue if it is not.</summary>
    public long DueAtMs { get; set; }

    /// <summary>The rows that the last claim has had to skip. The next one reads more, to get past them.</summary>
    public int Skipped { get; set; }

    /// <summary>Why a database or a service that the handler needs is down. No message starts meanwhile.</summary>
    public string? WhyDown { get; private set; }

    public List<string> Hung { get; } = [];

    public long Duplicates { get; set; }

    public int Free => WhyDown is null ? run.Concurrency - Working : 0;

    public void SetDown(string? why)
    {
        _waitingSinceMs = WhyDown is null ? time.NowMs() : _waitingSinceMs;
        WhyDown = why;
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
