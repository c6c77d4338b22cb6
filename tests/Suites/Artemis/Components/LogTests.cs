using System.Reflection;
using Ccr.Artemis.Tests.Support;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.TestSupport;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Ccr.Artemis.Tests;

/// <summary>Log events have levels and stable ids, and the public delegate still receives their text.</summary>
public sealed class LogTests
{
    private static readonly MethodInfo[] Events = [.. typeof(CheckpointServer).Assembly.GetTypes()
        .SelectMany(type => type.GetMethods(BindingFlags.Static | BindingFlags.NonPublic))
        .Where(method => method.IsDefined(typeof(LoggerMessageAttribute)))];

    [Fact]
    public void Ids_are_unique_and_the_errors_are_those_of_the_manual()
    {
        LoggerMessageAttribute[] all = [.. Events.Select(one => one.GetCustomAttribute<LoggerMessageAttribute>()!)];

        Assert.Distinct(all.Select(one => one.EventId));
        Assert.Equal(
            [100, 120, 203, 300, 301, 302, 314, 400, 401, 1820, 1821, 1830, 1831, 1832],
            all.Where(one => one.Level >= LogLevel.Error).Select(one => one.EventId).Order());
    }

    [Fact]
    public void IsUrgent_agrees_with_the_level_of_every_event()
    {
        FakeLogger logger = new();
        List<string> lines = [];
        foreach (MethodInfo method in Events)
        {
            // The text of a halt is also sent to the parts, so its caller composes it.
            string text = method.Name == nameof(MultiNodeLog.GroupHalted) ? MultiNodeLog.StopsWithPart : "x";
            IEnumerable<object?> values = method.GetParameters().Skip(1).Select(
                one => one.ParameterType == typeof(string) ? text : Activator.CreateInstance(one.ParameterType));
            method.Invoke(null, [new DelegateLogger(lines.Add, logger), .. values]);
        }

        Assert.Equal(Events.Length, lines.Count);
        Assert.Equal(lines, Seen(logger).Select(one => one.Text));
        Assert.All(
            Seen(logger), one => Assert.Equal(one.Level >= LogLevel.Error, CheckpointServer.IsUrgent(one.Text)));
    }

    [Fact]
    public async Task A_periodic_checkpoint_that_fails_is_an_error()
    {
        FakeLogger logger = new();
        await using ServerBench bench = await ServerBench.StartAsync(everyMs: 20, logger: logger);
        using FakeJacket jacket = await bench.ProgramAsync();

        await jacket.ObeyAsync(Failure.Unsupported);

        await Until.TrueAsync(
            () => Seen(logger).Any(one => one is { Id: 100, Level: LogLevel.Error }), "it is logged", limitMs: 60_000);
    }

    [Fact]
    public async Task A_periodic_checkpoint_that_meets_another_transaction_is_only_skipped()
    {
        FakeLogger logger = new();
        await using ServerBench bench = await ServerBench.StartAsync(everyMs: 20, logger: logger);
        await using CcrClient client = await bench.ClientAsync();
        await using AtomicAction holder = await client.TransOpenAsync([bench.Server.Name]);
        using FakeJacket jacket = await bench.ProgramAsync();

        await Until.TrueAsync(() => Seen(logger).Any(one => one.Id is 100 or 101), "it is logged", limitMs: 60_000);

        (int id, LogLevel level, string text) = Seen(logger).First(one => one.Id is 100 or 101);
        Assert.Equal((101, LogLevel.Information), (id, level));
        Assert.Contains("(SEM-21)", text, StringComparison.Ordinal); // released nodes look for this tag
    }

    private static IEnumerable<(int Id, LogLevel Level, string Text)> Seen(FakeLogger logger) =>
        logger.Collector.GetSnapshot().Select(one => (one.Id.Id, one.Level, one.Message));
}
