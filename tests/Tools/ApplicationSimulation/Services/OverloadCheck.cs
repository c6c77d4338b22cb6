using Ccr.ApplicationSimulation.World;

namespace Ccr.ApplicationSimulation.Services;

internal enum Overloading
{
    /// <summary>It responds with 503 before any work.</summary>
    Rejects,

    /// <summary>It responds with 503 after its work.</summary>
    GivesUp,

    /// <summary>It takes longer than its callers wait.</summary>
    Stalls,
}

/// <summary>Counts the retries of one replica while one service is overloaded, and nothing else fails.</summary>
internal sealed class OverloadCheck(Deployment world, Replica replica)
{
    /// <summary>How long a caller waits for the overloaded service.</summary>
    public const int TimeoutMs = 300;

    private const int RetriesOfCall = 3, Reserve = 5, CommitsPerRetry = 10;

    private int _retries, _commits;

    public void Ended(Call call)
    {
        int retries = call.Attempts.Count - 1;
        _retries += retries;
        _commits += call.Told == Told.Committed ? 1 : 0;
        if (retries > RetriesOfCall || _retries > Reserve + (_commits / CommitsPerRetry))
        {
            world.Scheduler.Fail($"Budget: {replica.Name} has {_retries} retries, {retries} of call {call.Number}.");
        }

        if (call is { Told: Told.RolledBack, Attempts.Count: <= RetriesOfCall } && _retries >= Reserve)
        {
            world.Transcript.Count("empty retry budget");
        }
    }
}
