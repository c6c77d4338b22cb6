using Ccr.ApplicationSimulation.Driver;
using Ccr.ApplicationSimulation.Scheduling;
using Ccr.ApplicationSimulation.Servers;
using Ccr.ApplicationSimulation.Sql;

namespace Ccr.ApplicationSimulation.World;

/// <summary>A replica's connections. As with TCP, a partition delays messages until it ends.</summary>
internal sealed class ReplicaNetwork(Deployment world, Replica replica) : INetwork
{
    private readonly Dictionary<Link, Arrivals> _links = [];
    private readonly Dictionary<Server, long> _cutOffUntilUs = [];
    private bool _isClosed;

    public bool HasLateMessages => _links.Values.Select(one => one.AtServerUs).Concat(_cutOffUntilUs.Values)
        .Any(us => us > Scheduler.NowUs + 2_000_000);

    private Scheduler Scheduler => world.Scheduler;

    public Server Resolve(string host) => world.Servers.Find(one => one.Host == host)!;

    public void CutOff(Server server, long forUs) => _cutOffUntilUs[server] = Scheduler.NowUs + forUs;

    /// <summary>The next message of the link takes this much longer.</summary>
    public void Delay(Link link, long us) => Of(link).AtServerUs = Math.Max(Of(link).AtServerUs, Scheduler.NowUs + us);

    /// <summary>The next reply on the link takes this much longer.</summary>
    public void DelayReply(Link link, long us) =>
        Of(link).AtClientUs = Math.Max(Of(link).AtClientUs, Scheduler.NowUs + us);

    public void Close(bool isMachineLost)
    {
        foreach (Link link in isMachineLost ? [] : _links.Keys.ToList())
        {
            Send(link, null, () => (link.Session is { IsClosed: false } ? link.Session : null)?.Disconnect());
        }

        _isClosed = true;
    }

    public void Send(Link link, Request? request, Action arrive)
    {
        if (request is not null && !_isClosed)
        {
            world.Sent(replica, link, request);
            arrive = OutcomeCheck.Before(world, link, request) + arrive;
            arrive = world.Faults.AtStatement(replica, link, request, arrive);
        }

        if (!_isClosed)
        {
            Post(null, link, ref Of(link).AtServerUs, arrive);
        }
    }

    public void Reply(Link link, Request? request, Action arrive)
    {
        if (request?.Error is NotSupportedException unknown)
        {
            Scheduler.Fail($"Model: {unknown.Message}");
        }

        if (request is not null && world.Transcript.IsWritten)
        {
            IEnumerable<string> rows = request.Results.SelectMany(one => one.Rows)
                .Select(row => string.Join(',', row.Select(Values.Text)));
            world.Transcript.Explain(
                $"{link.Server.Host}/{link.Session?.Id}", $"-> {request.Error?.Message} {string.Join(" | ", rows)}");
        }

        Post(replica.Process, link, ref Of(link).AtClientUs, arrive);
    }

    private Arrivals Of(Link link) => _links.GetValueOrDefault(link) ?? (_links[link] = new());

    private void Post(SimulatedProcess? process, Link link, ref long lastUs, Action arrive)
    {
        long freeUs = Math.Max(_cutOffUntilUs.GetValueOrDefault(link.Server), world.HangsUntilUs(link.Server));
        lastUs = Math.Max(lastUs, Math.Max(Scheduler.NowUs, freeUs) + world.Random.Seconds(0.0001, 0.002));
        Scheduler.Post(process, lastUs - Scheduler.NowUs, arrive);
    }

    private sealed class Arrivals
    {
        public long AtServerUs, AtClientUs;
    }
}
