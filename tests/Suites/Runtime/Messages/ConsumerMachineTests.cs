using Ccr.Messaging;

namespace Ccr.Runtime.Tests;

/// <summary>The decisions of a consumer, without a broker or a database.</summary>
public sealed class ConsumerMachineTests
{
    private const int Minute = 60_000, Attempts = ConsumerWorld.AttemptsMax;

    private static readonly Dictionary<Behavior, ParkReason> Verdicts = new()
    {
        [Behavior.Throws] = ParkReason.Failures,
        [Behavior.IsSlowAndThrows] = ParkReason.Failures,
        [Behavior.AlwaysConflicts] = ParkReason.Failures,
        [Behavior.LosesItsConnection] = ParkReason.Failures,
        [Behavior.HasEffectOutside] = ParkReason.EffectOutside,
        [Behavior.Crashes] = ParkReason.Crashes,
    };

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void Under_random_faults_good_messages_take_effect_once_and_only_bad_ones_are_parked(int concurrency)
    {
        for (int seed = TestSeed.Of(1); seed < TestSeed.Of(1) + 150; seed++)
        {
            Exception? failure = Record.Exception(() => CheckFaults(concurrency, new Random(seed)));
            Assert.True(failure is null, $"Seed {seed}: {failure}");
        }
    }

    [Theory]
    [InlineData(Behavior.Throws, Attempts)]
    [InlineData(Behavior.AlwaysConflicts, ConsumerMachine.ConflictsMax + Attempts)]
    [InlineData(Behavior.LosesItsConnection, ConsumerMachine.InterruptionsMax + Attempts)]
    [InlineData(Behavior.HasEffectOutside, 1)]
    [InlineData(Behavior.Crashes, 5)]
    public void A_bad_message_is_parked_alone_after_a_bounded_number_of_runs(Behavior behavior, int runs)
    {
        ConsumerWorld world = Started(1, 9, first: behavior);

        world.Pass(Minute);

        Assert.Equal([new("first", Verdicts[behavior])], world.Parked);
        Assert.Equal(runs, world.Runs.Count(id => id == "first"));
        Assert.Equal(Ids(9), world.Handled);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(4, false)]
    [InlineData(4, true)]
    public void The_lowest_delivery_limit_drops_no_message_that_has_not_reached_a_handler(int concurrency, bool isFull)
    {
        for (int seed = TestSeed.Of(1); seed < TestSeed.Of(1) + 100; seed++)
        {
            Random random = new(seed);
            ConsumerWorld world = new(concurrency, random) { IsFull = isFull };
            world.Queue.DeliveryLimit = MessageCopies.DeliveryLimitMin + (isFull ? 1 : 0); // it takes no copy
            Dictionary<string, Behavior> published = RunFaults(world, random, losesChannels: false);

            Assert.True(published.Keys.All(world.Runs.Contains), $"Seed {seed}");
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void Clean_stops_return_no_message(int concurrency)
    {
        ConsumerWorld world = Started(concurrency, 500);
        Random random = TestSeed.Random(2);
        while (!world.Queue.IsEmpty && world.NowMs < 60 * Minute)
        {
            world.Pass(random.Next(600));
            world.Restart();
        }

        Assert.Equal(0, world.Queue.Returns);
        Assert.Equal(Ids(500), concurrency == 1 ? world.Handled : world.Handled.OrderBy(int.Parse));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void An_alarm_delays_only_the_messages_that_must_be_parked(int concurrency)
    {
        ConsumerWorld world = Started(concurrency, 0);
        world.SetAlarm(true);
        foreach (string id in Ids(40))
        {
            world.Publish($"bad {id}", Behavior.Throws);
            world.Publish(id);
        }

        world.Pass(10 * Minute);
        Assert.Equal((40, 0), (world.Handled.Count, world.Parked.Count));
        Assert.EndsWith("An alarm.", world.WhyWaiting, StringComparison.Ordinal);
        world.SetAlarm(false);
        world.Pass(Minute);

        Assert.Equal((40, 0, null), (world.Parked.Count, world.Queue.Returns, world.WhyWaiting));
    }

    [Fact]
    public void An_outage_returns_the_messages_once_whatever_its_length_and_the_restarts()
    {
        ConsumerWorld world = Started(1, 15);
        world.IsDown = true;
        for (int restart = 0; restart < 30; restart++)
        {
            world.Pass(10 * Minute);
            Assert.False(world.Queue.IsSubscribed);
            world.Restart();
        }

        world.IsDown = false;
        world.Pass(Minute);

        Assert.Equal(Ids(15), world.Handled);
        Assert.Equal((1, 1), (world.Queue.Returns, world.Copies));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(4, false)]
    [InlineData(4, true)]
    public void Repeated_outages_lose_no_message_under_a_delivery_limit_of_1(int concurrency, bool isFull)
    {
        ConsumerWorld world = Started(concurrency, 100);
        (world.Queue.DeliveryLimit, world.IsFull) = (1, isFull);
        for (int outage = 0; outage < 10; outage++)
        {
            world.IsDown = true;
            world.Pass(Minute);
            world.IsDown = false;
            for (int runs = world.Runs.Count, ms = 0; world.Runs.Count == runs && ms < Minute; ms++)
            {
                world.Pass(1); // until the next attempt has begun
            }
        }

        world.Pass(10 * Minute);

        Assert.Equal(Ids(100), world.Handled.OrderBy(int.Parse));
    }

    [Fact]
    public void Short_outages_return_nothing_and_first_deliveries_write_no_note()
    {
        ConsumerWorld world = Started(1, 200);
        for (int outage = 0; outage < 30; outage++)
        {
            world.IsDown = true;
            world.Pass(3_000);
            world.IsDown = false;
            world.Pass(2_000);
        }

        world.Pass(Minute);

        Assert.Equal(Ids(200), world.Handled);
        Assert.Equal((0, 0), (world.Queue.Returns, world.NotesWritten));
    }

    [Fact]
    public void A_slow_handler_does_not_delay_the_next_subscription_and_its_attempts_still_count()
    {
        ConsumerWorld world = Started(4, 0, first: Behavior.IsSlowAndThrows);
        for (int round = 1; round <= 30; round++)
        {
            world.Pass(7_000);
            world.LoseChannel();
            world.Publish($"{round}");
            world.Pass(3_000);
            Assert.Equal(Ids(round), world.Handled);
        }

        Assert.Equal([new("first", ParkReason.Failures)], world.Parked);
        Assert.Equal(Attempts, world.Runs.Count(id => id == "first"));
    }

    [Fact]
    public void The_pauses_of_bad_messages_take_no_worker()
    {
        ConsumerWorld world = Started(4, 0);
        Array.ForEach(Ids(10), id => world.Publish($"bad {id}", Behavior.Throws));
        world.Publish("good");

        world.Pass(2_000);

        Assert.Equal(["good"], world.Handled);
    }

    [Theory]
    [InlineData(true, 28, 16)]
    [InlineData(false, 200, 200)]
    public void Behind_a_full_pooler_the_handlers_leave_connections_for_a_while(bool isPooled, int first, int then)
    {
        const int Connections = 19;
        WorkerLimit limit = new(200);

        Assert.Equal([first, then, first], [Fill(0), Fill(2_000), Fill(10 * Minute)]);

        // Starts as many attempts as the limit allows, and ends them after two seconds.
        int Fill(long nowMs)
        {
            List<HeldMessage> busy = [];
            while (limit.Allows(busy.Count, nowMs))
            {
                busy.Add(new($"{busy.Count}"));
                limit.Start(busy[^1], nowMs);
                if (busy.Count <= Connections)
                {
                    limit.Enter(busy[^1], isPooled);
                }
            }

            busy.ForEach(one => limit.End(one, nowMs + 2_000));
            return busy.Count;
        }
    }

    private static string[] Ids(int count) => [.. Enumerable.Range(1, count).Select(id => $"{id}")];

    private static ConsumerWorld Started(int concurrency, int good, Behavior? first = null)
    {
        ConsumerWorld world = new(concurrency, TestSeed.Random(1));
        if (first is { } behavior)
        {
            world.Publish("first", behavior);
        }

        Array.ForEach(Ids(good), id => world.Publish(id));
        world.Start();
        return world;
    }

    private static void CheckFaults(int concurrency, Random random)
    {
        ConsumerWorld world = new(concurrency, random);

        Dictionary<string, Behavior> published = RunFaults(world, random, losesChannels: true);

        string[] good = [.. published.Keys.Where(id => !Verdicts.ContainsKey(published[id]))];
        Assert.True(world.Queue.IsEmpty && world.Queue.IsSubscribed);
        Assert.Equal(published.Keys.Except(good).ToDictionary(id => id, id => Verdicts[published[id]]), world.Parked);
        Assert.Equal(good.Order(), world.Handled.Order());
        Assert.True(concurrency > 1 || world.Copies > 0 || good.SequenceEqual(world.Handled));
    }

    private static Dictionary<string, Behavior> RunFaults(ConsumerWorld world, Random random, bool losesChannels)
    {
        Dictionary<string, Behavior> published = [];
        Behavior[] all = Enum.GetValues<Behavior>();
        world.Start();
        for (int turn = 0; turn < 60; turn++)
        {
            string id = $"{published.Count + 1}";
            Action fault = random.Next(13) switch
            {
                0 => () => world.IsDown = !world.IsDown,
                1 => world.Restart,
                2 => losesChannels ? world.LoseChannel : world.Restart,
                3 or 4 => () => world.Publish(id, published[id] = all[random.Next(all.Length)], random.Next(300)),
                5 when world.Handled is [.., string last] => () => world.Publish(last, published[last]),
                6 => () => world.SetAlarm(random.Next(3) == 0),
                _ => () => world.Publish(id, published[id] = Behavior.Good, random.Next(300)),
            };
            fault();
            world.Pass(random.Next(4) == 0 ? random.Next(30_000) : random.Next(100));
        }

        world.IsDown = false;
        world.SetAlarm(false);
        world.Pass(60 * Minute);
        return published;
    }
}
