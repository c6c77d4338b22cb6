using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Messaging;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>How an attempt has ended.</summary>
/// <param name="Failure">What to store. Null if the row is gone.</param>
internal sealed record JobEnd(JobFailure? Failure)
{
    public static JobEnd Done { get; } = new(Failure: null);

    /// <summary>The databases or services that a probe has found down, or null.</summary>
    public Outage? Outage { get; init; }

    /// <summary>A handler that hangs. The task completes when it returns.</summary>
    public Task? Abandoned { get; init; }

    public bool IsDuplicate { get; init; }

    /// <summary>The message may run again at once, and nothing counts against it.</summary>
    public static JobEnd NotTried(JobRow row) => new(new JobFailure(row, row.Attempts, PauseMs: 0, Error: ""));
}

/// <summary>Runs the messages of one lane, each in a transaction that deletes its row.</summary>
internal abstract class JobRun(CcrRuntime ccr, JobQueue queue)
{
    private const int PauseMsMin = 1_000, PauseMsMax = 30_000;

    public abstract string Lane { get; }

    /// <summary>The lane's name in reports.</summary>
    public abstract string Subject { get; }

    public abstract int Concurrency { get; }

    /// <summary>Names a provider that is down, without a full stop; or null.</summary>
    public virtual string? WhyProviderDown => null;

    protected CcrRuntime Ccr => ccr;

    protected JobTable Table => queue.Table;

    /// <summary>Makes one attempt. Never throws.</summary>
    public abstract Task<JobEnd> RunAsync(JobRow row, CancellationToken abort);

    /// <summary>Returns when an outage is over, or at the stop. Never throws.</summary>
    public virtual Task AwaitRecoveryAsync(Outage outage, CancellationToken closing) => Task.CompletedTask;

    protected static string Describe(Exception error) => $"{error.GetType().Name}: {TransientErrors.MessageOf(error)}";

    protected static OutboxMessage Decode(JobRow row) =>
        MessageHeaders.Decode(row) ?? throw new InvalidDataException("The message's headers are not a JSON object.");

    /// <summary>A failure that never makes a dead letter. The pause grows with the message's age.</summary>
    protected JobFailure Later(JobRow row, int attempts, string why) => new(
        row, attempts, (int)Math.Clamp(row.AgeMs / 4, PauseMsMin, PauseMsMax), Table.Storable(why, isTemporary: true));

    /// <summary>Deletes the row in the current transaction. Returns false if it is gone.</summary>
    protected async ValueTask<bool> TryTakeAsync(JobRow row, CancellationToken cancel)
    {
        XaConnection connection = await ccr.OpenAsync(queue.Database.Name, cancel).ConfigureAwait(false);
        return await Table.TryTakeAsync(connection, queue.Database.NameOnServer, row, cancel).ConfigureAwait(false);
    }
}
