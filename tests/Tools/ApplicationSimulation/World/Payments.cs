using Ccr.ApplicationSimulation.Servers;
using Ccr.Messaging;

namespace Ccr.ApplicationSimulation.World;

/// <summary>
/// The compensated calls of a seed, and their provider. It is slow at times, fails before or after a charge, and
/// rejects a charge whose refund has come first.
/// </summary>
internal sealed class Payments(Deployment world)
{
    public const string Refunds = "refunds";

    private readonly List<Payment> _payments = [];

    /// <summary>Names a charge that has neither its commit nor its refund. Null if there is none.</summary>
    public string? WhyUnsettled => _payments.Find(one => one is { IsCharged: true, IsRefunded: false }
        && !(one.HasReturned && world.Ledger.IsCommitted(one.Attempt))) is { } payment
        ? $"the charge of {payment.Attempt} has neither its commit nor its refund"
        : null;

    private Random Random => world.Random;

    /// <summary>Half of the callers go on after the provider's error. Their commit must not keep the charge.</summary>
    /// <param name="replica">The caller.</param>
    /// <param name="ccr">Its runtime.</param>
    /// <param name="attempt">The current attempt.</param>
    /// <param name="row">Its row in the outbox's database.</param>
    /// <param name="cancel">The work's token.</param>
    public async Task PayAsync(Replica replica, CcrRuntime ccr, Attempt attempt, long row, CancellationToken cancel)
    {
        Payment payment = new(attempt, world.Servers.First(one => one.Database == replica.Application.Outbox), row);
        _payments.Add(payment);
        try
        {
            await ccr.Outbox.CallWithCompensationAsync(
                Refunds, BitConverter.GetBytes(_payments.Count - 1), (key, _) => ChargeAsync(replica, payment, key),
                cancel);
            payment.HasReturned = true;
        }
        catch (HttpRequestException) when (Random.Chance(0.5))
        {
            world.Transcript.Event(replica.Name, "ignored error of the provider", $"{attempt}");
        }
    }

    /// <summary>The handler of the compensations.</summary>
    public async Task RefundAsync(Replica replica, OutboxMessage message)
    {
        replica.CheckOrigin();
        Payment payment = _payments[BitConverter.ToInt32(message.Body.Span)];
        if (world.Ledger.IsPending(payment.Server, payment.Row))
        {
            world.Scheduler.Fail($"Compensation: the refund of {payment.Attempt} has come before its outcome.");
        }

        CheckKey(payment, message.Id);
        bool fails = world.HasFaults && Random.Chance(0.2);
        if (!fails || Random.Chance(0.5))
        {
            world.Transcript.Event(replica.Name, "refund", $"{payment.Attempt}");
            payment.IsRefunded = true;
            Check();
        }

        await Deployment.PauseAsync(Random.Seconds(0, 0.05));
        if (fails)
        {
            throw new HttpRequestException("The provider does not answer.");
        }
    }

    public void Check()
    {
        if (_payments.Find(one => one is { IsRefunded: true, HasReturned: true }
            && world.Ledger.IsCommittedAnywhere(one.Attempt)) is { Attempt: var attempt })
        {
            world.Scheduler.Fail(
                $"Compensation: {attempt} is refunded, and its effects are {world.Ledger.Describe(attempt)}.");
        }
    }

    /// <summary>The request arrives even if its caller has died or given up.</summary>
    private async Task ChargeAsync(Replica replica, Payment payment, string key)
    {
        CheckKey(payment, key);
        bool isPlain = payment.Attempt.Call.IsPlain, fails = !isPlain && Random.Chance(0.15);
        long delayUs = Random.Seconds(0, !isPlain && Random.Chance(0.2) ? 6 : 0.05);
        if (!fails || Random.Chance(0.7))
        {
            world.After(delayUs, () =>
            {
                payment.IsCharged = !payment.IsRefunded;
                world.Transcript.Event("provider", payment.IsCharged ? "charge" : "late charge", $"{payment.Attempt}");
            });
        }

        world.Transcript.Event(replica.Name, "compensated call", $"{payment.Attempt} {key}");
        await Deployment.PauseAsync(fails ? delayUs / 10 : delayUs + 1_000);
        if (fails || !payment.IsCharged)
        {
            throw new HttpRequestException("The provider has not confirmed the charge.");
        }
    }

    private void CheckKey(Payment payment, string key)
    {
        if ((payment.Key ??= key) != key || _payments.Exists(other => other != payment && other.Key == key))
        {
            world.Scheduler.Fail($"Compensation: the call of {payment.Attempt} has no key of its own.");
        }
    }

    private sealed class Payment(Attempt attempt, Server server, long row)
    {
        public Attempt Attempt => attempt;

        public Server Server => server;

        public long Row => row;

        public string? Key { get; set; }

        public bool IsCharged { get; set; }

        public bool IsRefunded { get; set; }

        /// <summary>True if CallWithCompensationAsync has returned.</summary>
        public bool HasReturned { get; set; }
    }
}
