using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr.Simulation.Store;

/// <summary>
/// Stands in for the manager of a slot: two-phase commit with presumed abort, on the product's log. A transaction
/// that has begun continues when the slot is lost, until a write fails. So only the fence protects it.
/// </summary>
internal sealed class SimSlotManager(StoreWorld world, SimReplica replica, SqlSlot slot)
{
    /// <summary>How long a manager keeps a slot that it cannot finish.</summary>
    private const long PartialUs = 8_000_000;

    private readonly LogCommit[] _committed = [.. slot.Log.Recovered.OfType<LogCommit>()];
    private ulong _counter;
    private bool _isLost;

    /// <summary>Recovers the slot, and runs transactions in it until it is lost.</summary>
    internal void Serve() => Use(() =>
    {
        slot.OnLost(why =>
        {
            _isLost = true;
            replica.ExitIf(replica.Owner.ManagerEnded(why, hasLostLog: true));
        });
        Recover();
        replica.Owner.Started(slot.Log.Self);
        while (!replica.IsStopping && (MayBegin() || !_isLost))
        {
            if (MayBegin())
            {
                Transact();
                world.Running!.Sleep(world.Chance.Between(1_000, 400_000));
            }
            else
            {
                world.Running!.Park();
            }

            EndEarlierBranches();
            foreach (Action work in replica.Later.FindAll(one => one.Target == slot))
            {
                replica.Later.Remove(work);
                work();
            }
        }

        slot.MarkSettled();
    });

    /// <summary>Recovers the slot, and frees it unless a commit waits for a database that the replica lacks.</summary>
    internal void Settle() => Use(() =>
    {
        Recover();
        if (_committed.All(IsServed))
        {
            slot.MarkSettled();
        }
        else
        {
            world.Count(replica, "slots recovered in part");
            world.Running!.Sleep(PartialUs);
        }
    });

    /// <summary>Asks the slot's owner, and checks its answer against what has really happened.</summary>
    private bool MayBegin()
    {
        if (!world.IsOpen || replica.IsOfClone)
        {
            return false;
        }

        bool isSafe = !_isLost && world.Clock.NowUs - replica.HeardAtUs <= SqlHeartbeat.DownAfter.TotalMicroseconds;
        if (isSafe != replica.Owner.WhyUnavailable is null)
        {
            world.Fail($"SEM17: {slot.Node} wrongly {(isSafe ? "refuses" : "admits")} a transaction.");
        }
        else if (!isSafe)
        {
            world.Count(replica, $"refusals in the state {replica.Owner.State}");
        }

        return isSafe;
    }

    private void Use(Action use)
    {
        try
        {
            use();
        }
        catch (LogFailedException)
        {
            world.Count(replica, "owners stopped by the fence");
        }

        slot.Dispose();
    }

    private void Recover()
    {
        EndEarlierBranches();
        foreach (LogCommit commit in _committed.Where(IsServed))
        {
            slot.Log.Append(new Forget(commit.Action, null, Outcome.Committed));
        }
    }

    private bool IsServed(LogCommit commit) => commit.Servers.All(one => IsServed(one.Server));

    /// <summary>A clone ends only copies of the branches on its own server.</summary>
    private bool IsServed(string database) => replica.ServerOf(database) == world.ServerOf(database)
        && (slot.Found?.ContainsKey(database) ?? replica.Databases.Contains(database));

    /// <summary>Waits while its server is down.</summary>
    private void Reach(string database)
    {
        while (replica.ServerOf(database).IsDown)
        {
            world.Running!.Sleep(500_000);
        }
    }

    /// <summary>An earlier owner that wakes up can prepare one at any time.</summary>
    private void EndEarlierBranches()
    {
        ManagerIdentity self = slot.Log.Self;
        foreach (SimTransaction found in world.Transactions.FindAll(
            one => one.IsPrepared && one.Manager.Log == self.Log && one.Manager.Epoch < self.Epoch))
        {
            bool commits = _committed.Any(one => one.Action.Equals(found.Action));
            world.Count(replica, commits ? "committed by recovery" : "rolled back by recovery", found.Action);
            End(found, commits ? Outcome.Committed : Outcome.RolledBack);
        }
    }

    private void Transact()
    {
        SimTransaction transaction = new(world, slot.Log.Self, ++_counter, replica.Writes);
        world.Transactions.Add(transaction);
        for (int branch = 0; branch < transaction.Databases.Length; branch++)
        {
            Reach(transaction.Databases[branch]);
            transaction.Prepare(branch);
            replica.Step();
        }

        try
        {
            slot.Log.Append(transaction.Decision);
            (world.Chance.Chance(0.1) ? (Action)slot.Log.WriteSnapshot : slot.Log.Force)();
        }
        catch (LogFailedException)
        {
            slot.Log.Dispose();
            Finish(transaction, replica.Owner.OutcomeOf(slot.Log.Self, transaction.Action)!.Value);
            throw;
        }

        Finish(transaction, Outcome.Committed);
        slot.Log.Append(new Forget(transaction.Action, null, Outcome.Committed));
    }

    private void Finish(SimTransaction transaction, Outcome outcome)
    {
        string told = outcome switch
        {
            Outcome.Committed => "committed",
            Outcome.RolledBack => "rolled back",
            _ => "in doubt",
        };
        world.Count(replica, _isLost ? $"told {told} by a fenced owner" : $"told {told}", transaction.Action);
        transaction.Tell(outcome);
        if (outcome != Outcome.InDoubt)
        {
            End(transaction, outcome);
        }
    }

    private void End(SimTransaction transaction, Outcome outcome)
    {
        for (int branch = 0; branch < transaction.Databases.Length; branch++)
        {
            if (IsServed(transaction.Databases[branch]))
            {
                replica.Step();
                Reach(transaction.Databases[branch]);
                transaction.End(branch, outcome);
            }
        }
    }
}
