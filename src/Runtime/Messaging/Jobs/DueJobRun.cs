using Ccr.Databases.Messages;
using Ccr.Messaging;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>
/// Sends a message again when it is due: to the broker's table, or to its handler's lane. It then gets its place in the
/// order of its key.
/// </summary>
internal sealed class DueJobRun(CcrRuntime ccr, JobQueue queue, string lane) : JobRun(ccr, queue)
{
    public override string Lane => lane;

    public override string Subject => "delayed messages";

    public override int Concurrency => 4;

    public override async Task<JobEnd> RunAsync(JobRow row, CancellationToken abort)
    {
        try
        {
            await Ccr.RunAsync(cancel => SendAsync(row, cancel), abort).ConfigureAwait(false);
            return JobEnd.Done;
        }
        catch (Exception e)
        {
            return new JobEnd(Later(row, row.Attempts, Describe(e)));
        }
    }

    private async Task SendAsync(JobRow row, CancellationToken cancel)
    {
        if (await TryTakeAsync(row, cancel).ConfigureAwait(false))
        {
            OutboxMessage message = Decode(row);
            string? target = lane == JobTable.DueForBroker ? null
                : JobTable.LaneOf(Ccr.Setup.Code.Routes.HandlerOf(message.Destination));
            await Ccr.Outbox.AddAsync(message, row.Headers, target, cancel).ConfigureAwait(false);
        }
    }
}
