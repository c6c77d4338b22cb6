using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>The findings that the other node of a pair has sent last. They expire with their connection.</summary>
internal sealed class PartnerStatus(TimeProvider time)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(4);

    private volatile Received? _last;

    /// <summary>Null if the other node is silent, or is of a release that sends none.</summary>
    internal GroupStatus? Current =>
        _last is { From.IsClosed: false } last && time.GetElapsedTime(last.At) < Lifetime ? last.Status : null;

    internal void Take(FramedConnection from, ReadOnlySpan<byte> status) =>
        _last = new Received(from, GroupStatus.Parse(status), time.GetTimestamp());

    /// <summary>Adds them to this node's findings.</summary>
    /// <param name="own">This node's.</param>
    /// <param name="partner">The other node, in words.</param>
    /// <param name="silent">The problem to report if there are none.</param>
    internal GroupStatus AddTo(GroupStatus own, string partner, StatusProblem silent) => Current is { } theirs
        ? own with
        {
            Problems = [.. own.Problems, .. theirs.Problems.Except(own.Problems).Select(one => one.On(partner))],
            Notes = [.. own.Notes, .. theirs.Notes],
        }
        : own with { Problems = own.Has(silent.Kind) ? own.Problems : [.. own.Problems, silent] };

    private sealed record Received(FramedConnection From, GroupStatus? Status, long At);
}
