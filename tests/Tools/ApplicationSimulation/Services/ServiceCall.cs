using Ccr.ApplicationSimulation.World;

namespace Ccr.ApplicationSimulation.Services;

/// <summary>One request of an application to a service, however often the network delivers it.</summary>
internal sealed class ServiceCall(Attempt attempt, int number)
{
    public Attempt Attempt => attempt;

    public int Number => number;

    /// <summary>How often a handler has begun its work.</summary>
    public int Executions { get; set; }

    /// <summary>The replica in which a handler is working now.</summary>
    public Replica? RunsIn { get; set; }

    /// <summary>The replica in which a handler has last worked.</summary>
    public Replica? RanIn { get; set; }

    public long SentUs { get; set; }

    public bool HasOverlapped { get; set; }

    public bool HasFailed { get; set; }

    /// <summary>The body of the handler's response, if its status is 200.</summary>
    public string? Sent { get; set; }

    /// <summary>The body that the caller has read, if its status was 200.</summary>
    public string? Received { get; set; }

    /// <summary>The rule that a commit of the attempt violates, or null.</summary>
    public string? Violation =>
        Executions > 1 ? $"Once: {this} was executed twice"
        : HasOverlapped ? $"Turn: {this} has run beside another one in the same replica"
        : attempt.Requests.Exists(one => one.RanIn?.Application == RanIn?.Application && one.RanIn != RanIn)
            ? $"Replica: {this} has run in another replica than a second request to its service"
        : HasFailed ? $"Handler: the handler of {this} has failed"
        : Sent != Received ? $"Response: the caller of {this} has not got the service's response"
        : null;

    public override string ToString() => $"request {number} of {attempt}";
}
