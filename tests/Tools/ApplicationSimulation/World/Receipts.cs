using Ccr.ApplicationSimulation.Servers;
using Ccr.Messaging;

namespace Ccr.ApplicationSimulation.World;

/// <summary>The local messages of a seed, and their handler. Each run of it is an attempt in the ledger.</summary>
internal sealed class Receipts(Deployment world)
{
    public const string Destination = "receipts";

    private readonly OrderedDictionary<long, Receipt> _receipts = [];

    /// <summary>Names a committed message that no handler has committed. Null if there is none.</summary>
    public string? WhyUnhandled => _receipts.Values.FirstOrDefault(IsWaiting) is { } receipt
        ? $"the local message of {receipt.Attempt} is not handled"
        : null;

    private Random Random => world.Random;

    private Ledger Ledger => world.Ledger;

    /// <summary>Some messages are delayed. Their order is not checked.</summary>
    public async Task SendAsync(CcrRuntime ccr, Attempt attempt, long row, string? key, CancellationToken cancel)
    {
        DateTime? due = Random.Chance(0.15) ? world.Scheduler.Date.AddSeconds(Random.Next(10)) : null;
        byte[] body = BitConverter.GetBytes(row);
        if (due is null && row % 2 == 0)
        {
            await ccr.Outbox.SendAsync(Destination, body, key, cancel); // its handler needs no inbox
        }
        else
        {
            await ccr.Outbox.SendAsync(new OutboxMessage(Destination, body) { Key = key, NotBefore = due }, cancel);
        }

        _receipts.Add(row, new(attempt, due is null ? key : null, due));
        Ledger.Sent(attempt, row, key: null);
    }

    /// <summary>It writes to the outbox's database, and often to another one. Its first run may fail.</summary>
    public async Task HandleAsync(Replica replica, CcrRuntime ccr, OutboxMessage message, CancellationToken cancel)
    {
        long row = BitConverter.ToInt64(message.Body.Span);
        replica.CheckOrigin();
        Ledger.Delivered(row);
        Receipt receipt = _receipts[row];
        if (world.Scheduler.Date < receipt.Due)
        {
            world.Scheduler.Fail($"Delay: the local message of {receipt.Attempt} has arrived early.");
        }

        Attempt run = Begin(replica);
        world.Transcript.Event(replica.Name, "local handler", $"{receipt.Attempt}, as {run}");
        receipt.Runs.Add((run, _receipts.Values.Take(_receipts.IndexOf(row))
            .Any(earlier => receipt.Key is not null && earlier.Key == receipt.Key && IsWaiting(earlier))));
        foreach ((Server server, long id) in run.Rows)
        {
            await Workload.ExecuteAsync(
                await ccr.OpenAsync(server.Database, cancel), $"INSERT INTO effects VALUES ({id})", cancel);
        }

        await Deployment.PauseAsync(Random.Seconds(0, Random.Chance(0.15) ? 3 : 0.01));
        if (receipt.Runs.Count == 1 && Random.Chance(0.15))
        {
            throw new InvalidOperationException("The handler has failed.");
        }
    }

    public void Check()
    {
        foreach (Receipt receipt in _receipts.Values)
        {
            switch (receipt.Runs.FindAll(one => Ledger.IsCommittedAnywhere(one.Run)))
            {
                case [_, _, ..]:
                    world.Scheduler.Fail($"Once: the local message of {receipt.Attempt} has taken effect twice.");
                    break;
                case [{ Overtakes: true }]:
                    world.Scheduler.Fail($"Order: the local message of {receipt.Attempt} has overtaken another.");
                    break;
            }
        }
    }

    private bool IsWaiting(Receipt receipt) => Ledger.IsCommittedAnywhere(receipt.Attempt)
        && !receipt.Runs.Exists(one => Ledger.IsCommittedAnywhere(one.Run));

    /// <summary>A seed with services numbers its rows apart from its attempts.</summary>
    private Attempt Begin(Replica replica)
    {
        List<Server> writes = [.. replica.Application.Databases
            .Where(one => one.Name == replica.Application.Outbox
                || (one.Role == DatabaseRole.TwoPhase && !replica.IsStaging && Random.Chance(0.3)))
            .Select(world.ServerOf)];
        if (world.Plan.Services is null)
        {
            return Ledger.Begin(Ledger.Begin(writes));
        }

        Attempt run = Ledger.Begin(Ledger.Begin([]));
        writes.ForEach(server => Ledger.Write(run, server));
        return run;
    }

    private sealed record Receipt(Attempt Attempt, string? Key, DateTime? Due)
    {
        /// <summary>A run overtakes if it has begun while an earlier message of its key was waiting.</summary>
        public List<(Attempt Run, bool Overtakes)> Runs { get; } = [];
    }
}
