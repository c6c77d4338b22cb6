using System.Diagnostics;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Ccr.Nats;

/// <summary>
/// Finds the subjects that a stream would acknowledge and drop: those without a consumer, under interest retention.
/// </summary>
internal sealed class InterestGuard(NatsLink link)
{
    private const string ListRequest = "$JS.API.STREAM.LIST", ConsumersRequest = "$JS.API.CONSUMER.LIST";

    /// <summary>How long a stream that keeps a subject's messages is assumed to go on doing so.</summary>
    private static readonly TimeSpan CacheTime = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private Task<Route[]>? _routes;
    private long _listedAt;
    private volatile bool _isDenied;

    /// <summary>The stream that would drop a message. Null if there is none, or if this user cannot see it.</summary>
    public async Task<string?> DroppingStreamAsync(string subject, CancellationToken cancel)
    {
        Route? route = await FindAsync(CacheTime).ConfigureAwait(false);
        if (route?.Keeps(subject) != true)
        {
            route = await FindAsync(TimeSpan.Zero).ConfigureAwait(false);
        }

        return route?.Keeps(subject) == false ? route.Stream : null;

        async Task<Route?> FindAsync(TimeSpan ageMax) => Array.Find(
            await RoutesAsync(ageMax).WaitAsync(cancel).ConfigureAwait(false),
            one => one.Subjects.Any(filter => Matches(filter, subject)));
    }

    private static bool Matches(string filter, string subject)
    {
        (string[] wanted, string[] tokens) = (filter.Split('.'), subject.Split('.'));
        return (wanted[^1] == ">" ? tokens.Length >= wanted.Length : tokens.Length == wanted.Length)
            && wanted.Zip(tokens).All(pair => pair.First is "*" or ">" || pair.First == pair.Second);
    }

    private static async Task<List<string>> KeptByAsync(INatsJSStream stream)
    {
        if (stream.Info.Config.Retention != StreamConfigRetention.Interest)
        {
            return [">"];
        }

        List<string> kept = [];
        await foreach (INatsJSConsumer consumer in stream.ListConsumersAsync().ConfigureAwait(false))
        {
            // After a transform, the filters apply to other subjects than the published ones.
            ConsumerConfig config = consumer.Info.Config;
            kept.AddRange(stream.Info.Config.SubjectTransform is null
                ? config.FilterSubjects ?? [config.FilterSubject ?? ">"]
                : [">"]);
        }

        return kept;
    }

    private Task<Route[]> RoutesAsync(TimeSpan ageMax)
    {
        lock (_lock)
        {
            if (_routes is null || (_routes.IsCompleted && !_isDenied && Stopwatch.GetElapsedTime(_listedAt) >= ageMax))
            {
                (_listedAt, _routes) = (Stopwatch.GetTimestamp(), ListAsync());
            }

            return _routes;
        }
    }

    private async Task<Route[]> ListAsync()
    {
        List<Route> routes = [];
        try
        {
            await foreach (INatsJSStream stream in link.JetStream.ListStreamsAsync().ConfigureAwait(false))
            {
                StreamConfig config = stream.Info.Config;
                routes.Add(new(config.Name!, config.Subjects ?? [], await KeptByAsync(stream).ConfigureAwait(false)));
            }
        }
        catch (NatsException)
        {
            // A user may be allowed only to publish, or the stream may belong to another account.
            _isDenied = link.Denial is { } denial && (denial.Contains(ListRequest, StringComparison.Ordinal)
                || denial.Contains(ConsumersRequest, StringComparison.Ordinal));
        }

        return [.. routes];
    }

    private sealed record Route(string Stream, ICollection<string> Subjects, List<string> Kept)
    {
        public bool Keeps(string subject) => Kept.Exists(filter => Matches(filter, subject));
    }
}
