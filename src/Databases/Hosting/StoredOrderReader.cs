using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Databases;

/// <summary>
/// Executes the requests that ccrctl leaves in a slot's state, so that an operator needs no access to the container.
/// It reads the store only while something waits that an operator could end. An idle replica sends no statement.
/// </summary>
internal sealed class StoredOrderReader(ManagerSurroundings manager, DatabaseSet databases, ManagerQueries queries)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private StoredOrder? _lastResponse;
    private bool _wasWaiting;

    public Task RunAsync(CancellationToken stop) =>
        new PeriodicJob("reading the requests of ccrctl", Interval, manager.Time, manager.Logger)
            .RunAsync(PollAsync, stop);

    private async Task PollAsync(CancellationToken stop)
    {
        bool isWaiting = manager.Home.HasUnfinished || databases.All.Any(one => one.Worker.Ages.HasLasting);
        (bool shouldRead, _wasWaiting) = (_wasWaiting && isWaiting, isWaiting);
        try
        {
            await (shouldRead ? ExecutePendingAsync(stop) : Task.CompletedTask).ConfigureAwait(false);
        }
        catch (IOException)
        {
            // The health report has the store's failure, and ccrctl reports the missing response.
        }
    }

    /// <summary>
    /// Runs a call of the store on its own thread, because such calls block, and wait while the store is down.
    /// </summary>
    private static Task<T> InThreadAsync<T>(Func<T> call, CancellationToken stop) => Task.Factory.StartNew(
        call, stop, TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
        TaskScheduler.Default).WaitAsync(stop);

    private async Task ExecutePendingAsync(CancellationToken stop)
    {
        byte[]? value = await InThreadAsync(
            () => manager.Home.ReadStateOf(manager.Identity.Node, StoredOrder.RequestName), stop).ConfigureAwait(false);
        if (StoredOrder.Read(value) is not { } order || order.Epoch != manager.Identity.Epoch)
        {
            return;
        }

        if (order.Reference != _lastResponse?.Reference)
        {
            _lastResponse = order with { Message = await ExecuteAsync(order, stop).ConfigureAwait(false) };
        }

        // The state is written as a whole, which also removes the request.
        await InThreadAsync(
            () =>
            {
                manager.Home.Write(StoredOrder.ResponseName, _lastResponse.ToBytes());
                return true;
            },
            stop).ConfigureAwait(false);
    }

    private async Task<SessionMessage> ExecuteAsync(StoredOrder order, CancellationToken stop)
    {
        try
        {
            Accomplished done = await (order.Message switch
            {
                _ when manager.Time.GetUtcNow().ToUnixTimeSeconds() > order.Expires => throw Rejected(
                    "The request has expired. Compare the clocks of this machine and the replica's, and try again."),
                Resolve one => queries.AskAsync<Accomplished, Resolve>(at => one with { Reference = at }, stop),
                ForgetDamage one =>
                    queries.AskAsync<Accomplished, ForgetDamage>(at => one with { Reference = at }, stop),
                ResolveOrphan one =>
                    queries.AskAsync<Accomplished, ResolveOrphan>(at => one with { Reference = at }, stop),
                _ => throw Rejected("This replica does not take that request through the store."),
            }).ConfigureAwait(false);
            return done with { Reference = order.Reference };
        }
        catch (CcrRefusedException e)
        {
            return new RequestRefused(order.Reference, e.Refusal);
        }
    }

    private static CcrRefusedException Rejected(string why) => new(new Refusal(RefusalCode.NotPermitted, why));
}
