using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>What the recovery of every database of a node shares.</summary>
internal sealed record WorkerParts(
    ManagerIdentity Self, DatabaseRegistry Registry, DatabasesOptions Options, TimeProvider Time,
    ILogger Logger)
{
    private readonly long _start = Time.GetTimestamp();

    public long NowMs => (long)Time.GetElapsedTime(_start).TotalMilliseconds;
}
