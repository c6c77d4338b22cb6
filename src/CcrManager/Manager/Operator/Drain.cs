using Ccr.CcrManager.Health;
using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Operator;

/// <summary>
/// Makes a node reject new transactions, and lets open ones finish. A Client begins transactions with leased IDs, and
/// may commit them without the manager (SEM-9). So Clients are notified of the drain, and queried for their open
/// transactions.
/// </summary>
internal sealed class Drain(SessionTable sessions, Action changed, TimeProvider time, ILogger logger) : IHealthSource
{
    private readonly Lock _lock = new();
    private volatile DrainRequest? _request;

    public bool IsOn => _request is not null;

    public string Subject => "the drain";

    public void Take(Session session, DrainNode order)
    {
        lock (_lock)
        {
            if (order.Drains != IsOn)
            {
                _request = order.Drains ? new DrainRequest(order.Operator, time.GetTimestamp()) : null;
                changed(); // first, so that a Client that connects meanwhile gets no lease
                foreach (Session client in sessions.Clients.Where(one => one.Health is not null))
                {
                    client.Send(order with { Reference = 0 });
                }

                Log(order);
            }
        }

        session.Send(new Accomplished(order.Reference, ""));
    }

    public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        DrainRequest? order = _request;
        findings.Read(ReadingNames.Draining, "", order is null ? 0 : 1);
        if (order is null)
        {
            return;
        }

        findings.Add(ProblemTable.Draining.Of(
            "", $"The node rejects new transactions, because {order.Operator} has drained it.",
            findings.Ccrctl("drain --cancel"), (long)time.GetElapsedTime(order.At).TotalMilliseconds));
        await Task.WhenAll(sessions.Clients.Where(one => one.HasLeased)
            .Select(one => QueryClientAsync(findings, one, cancellation))).ConfigureAwait(false);
    }

    private static async Task QueryClientAsync(HealthFindings findings, Session client, CancellationToken cancellation)
    {
        try
        {
            if (client.Health is null)
            {
                findings.Failed(
                    client.Program,
                    $"The application {client.Program} uses an older release, which cannot be drained. Stop it.");
            }
            else if (await client.Health.AskAsync(cancellation).ConfigureAwait(false) is { } answer)
            {
                // A Client has no right to report anything else.
                long open = answer.Readings.FirstOrDefault(one => one.Name == ReadingNames.OpenAtClients)?.Value ?? 0;
                findings.Read(ReadingNames.OpenAtClients, "", Math.Clamp(open, 0, int.MaxValue));
            }
        }
        catch (TimeoutException)
        {
            findings.Failed(client.Program, $"The application {client.Program} is connected, but does not answer.");
        }
    }

    private void Log(DrainNode order)
    {
        if (order.Drains)
        {
            NoticeLog.DrainStarted(logger, order.Operator);
        }
        else
        {
            NoticeLog.DrainCancelled(logger, order.Operator);
        }
    }

    private sealed record DrainRequest(string Operator, long At);
}
