using Ccr.Protocol.Names;
using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Tests;

/// <summary>The search takes short cuts; it finds the same circles as the plain definition, which takes none.</summary>
public sealed class WaitCycleTests
{
    private const int Tables = 20_000;
    private readonly Random _random = new(11);

    [Fact]
    public void Whoever_waits_in_a_circle_is_found_and_nobody_else()
    {
        int circles = 0;
        for (int i = 0; i < Tables; i++)
        {
            LockWaiter asker = DrawTable();
            bool closes = Reaches(asker, asker.Owner, []);
            Assert.True(closes == WaitCycle.Closes(asker), $"table {i}: {closes}");
            circles += closes ? 1 : 0;
        }

        Assert.InRange(circles, Tables / 10, Tables - (Tables / 10));
    }

    /// <summary>With a look at all others for each of them it would take minutes: all files wait meanwhile.</summary>
    [Fact]
    public void One_hot_file_is_walked_once()
    {
        LockedFile hot = new(FilePath.Parse("hot")), wanted = new(FilePath.Parse("wanted"));
        LockOwner[] owners = [.. Enumerable.Range(1, 100_000).Select(i => NewOwner((ulong)i))];
        (hot.HeldAs, hot.Holders[owners[0]]) = (LockMode.Exclusive, LockMode.Exclusive);
        (wanted.HeldAs, wanted.Holders[owners[^1]]) = (LockMode.Exclusive, LockMode.Exclusive);
        owners[^1].Held["wanted"] = wanted;
        Wait(NewOwner(0), wanted, LockMode.Exclusive);
        LockWaiter last = owners.Skip(1).Select(owner => Wait(owner, hot, LockMode.Exclusive)).Last();

        TimeSpan began = CpuTime.OfThread;
        Assert.False(WaitCycle.Closes(last));
        Assert.InRange((CpuTime.OfThread - began).TotalSeconds, 0, 5);
    }

    /// <summary>True when the waiter waits, over others, for the target.</summary>
    private static bool Reaches(LockWaiter waiter, LockOwner target, HashSet<LockWaiter> seen)
    {
        IEnumerable<LockOwner> holders = waiter.File.Holders
            .Where(held => held.Value == LockMode.Exclusive || waiter.Mode == LockMode.Exclusive)
            .Select(held => held.Key);
        IEnumerable<LockOwner> earlier = waiter.File.Queue.TakeWhile(other => other != waiter)
            .Select(other => other.Owner);
        return seen.Add(waiter) && holders.Concat(earlier).Where(blocker => blocker != waiter.Owner)
            .Any(blocker => blocker == target || blocker.Waiting.Any(next => Reaches(next, target, seen)));
    }

    /// <summary>A few files with holders and queues; the last to come is asked for.</summary>
    private LockWaiter DrawTable()
    {
        LockOwner[] owners = [.. Enumerable.Range(1, 5).Select(i => NewOwner((ulong)i))];
        LockedFile[] files = [.. Enumerable.Range(0, 4).Select(i => new LockedFile(FilePath.Parse($"f{i}")))];
        foreach (LockedFile file in files)
        {
            file.HeldAs = _random.Next(2) == 0 ? LockMode.Shared : LockMode.Exclusive;
            int holders = file.HeldAs == LockMode.Exclusive ? 1 : _random.Next(1, 3);
            foreach (LockOwner owner in _random.GetItems(owners, holders).Distinct())
            {
                file.Holders[owner] = file.HeldAs;
                owner.Held[file.Path.Text] = file;
            }
        }

        LockWaiter? last = null;
        for (int i = _random.Next(1, 9); i > 0; i--)
        {
            last = Draw(owners, files);
        }

        return last!;
    }

    private LockWaiter Draw(LockOwner[] owners, LockedFile[] files)
    {
        LockOwner owner = owners[_random.Next(owners.Length)];
        LockedFile file = files[_random.Next(files.Length)];
        bool exclusive = file.Holders.ContainsKey(owner) || _random.Next(2) == 0;
        return Wait(owner, file, exclusive ? LockMode.Exclusive : LockMode.Shared);
    }

    private static LockOwner NewOwner(ulong number) =>
        new(new AtomicActionId(AeTitle.Of(NodeName.Parse("tokyo")), Suffix.OfCounter(1, number)));

    private static LockWaiter Wait(LockOwner owner, LockedFile file, LockMode mode)
    {
        bool upgrade = file.Holders.ContainsKey(owner);
        LockWaiter waiter = new(owner, file, mode, upgrade, bounded: true);
        waiter.Place = upgrade ? file.Queue.AddFirst(waiter) : file.Queue.AddLast(waiter);
        owner.Waiting.Add(waiter);
        return waiter;
    }
}
