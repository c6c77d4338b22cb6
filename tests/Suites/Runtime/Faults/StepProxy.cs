using System.Collections.Concurrent;
using System.Net;
using System.Text;

namespace Ccr.Runtime.Tests;

public enum Fault
{
    LoseRequest,
    LoseReply,
    EndSession,
}

/// <summary>One fault, at a numbered request of the sessions that have sent a marker.</summary>
/// <param name="Marker">A text in the first statement of each branch.</param>
/// <param name="Step">Counts from the request with the marker, which is 0.</param>
/// <param name="Fault">What happens to that request.</param>
/// <param name="IsOutage">The server is also unreachable from then on, until the proxy is opened.</param>
internal sealed record FaultPlan(string Marker, int Step, Fault Fault, bool IsOutage)
{
    /// <summary>The request that was hit, or null.</summary>
    public string? Hit { get; set; }
}

/// <summary>Injects a <see cref="FaultPlan"/>.</summary>
/// <param name="port">The server's port.</param>
/// <param name="endSession">Has the server end the session that comes from this port.</param>
internal sealed class StepProxy(int port, Func<int, Task> endSession) : TcpProxy(port)
{
    private readonly ConcurrentDictionary<Connection, int> _steps = [];
    private readonly ConcurrentDictionary<Connection, FaultPlan> _losesReply = [];
    private FaultPlan? _plan;

    public void Arm(FaultPlan? plan)
    {
        _steps.Clear();
        Volatile.Write(ref _plan, plan);
    }

    protected override async Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
    {
        if (!isRequest && _losesReply.TryRemove(connection, out FaultPlan? lost))
        {
            Cut(lost);
        }

        string text = isRequest ? Encoding.Latin1.GetString(data.Span) : "";
        if (isRequest && Volatile.Read(ref _plan) is { } plan
            && (_steps.ContainsKey(connection) || text.Contains(plan.Marker, StringComparison.Ordinal))
            && _steps.AddOrUpdate(connection, 0, (_, step) => step + 1) == plan.Step
            && Interlocked.Exchange(ref _plan, null) is not null)
        {
            plan.Hit = string.Concat(text.Where(c => c is >= ' ' and <= '~'));
            Refuses = plan.IsOutage;
            switch (plan.Fault)
            {
                case Fault.LoseRequest:
                    Cut(plan);
                    break;
                case Fault.LoseReply:
                    _losesReply[connection] = plan;
                    break;
                default:
                    await endSession(((IPEndPoint)connection.Server.LocalEndPoint!).Port);
                    break;
            }
        }

        await base.SendAsync(connection, isRequest, data);
    }

    private void Cut(FaultPlan plan)
    {
        if (plan.IsOutage)
        {
            Disconnect();
        }

        throw new IOException("The connection is lost.");
    }
}
