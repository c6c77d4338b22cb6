using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>A node that has called the home, for as long as that connection lasts.</summary>
/// <param name="link">That connection.</param>
/// <param name="state">What it has said first.</param>
/// <param name="home">The home's node. A part that calls from there is a lodger.</param>
internal sealed class Guest(PartLink link, PartState state, string home)
{
    private TaskCompletionSource<string>? _ahead;

    internal PartLink Link => link;

    /// <summary>What it has said last.</summary>
    internal PartState State { get; set; } = state;

    /// <summary>As the <see cref="Roster"/> has it.</summary>
    internal string Node { get; } = state.Node.Value == home && state.Condition != PartCondition.Joining
        ? Roster.KeyOf(home, new PartName(state.Host, state.Tag))
        : state.Node.Value;

    /// <summary>What the backup calls it.</summary>
    internal PartName Name => new(Host, State.Tag);

    /// <summary>When it has last said that it is there.</summary>
    internal long HeardAt { get; set; }

    /// <summary>When it has last said that its manager is there too.</summary>
    internal long WellAt { get; set; }

    /// <summary>The host that it was welcomed with on this connection; 0: it was not.</summary>
    internal int Offered { get; set; }

    /// <summary>The host that it sends packets as; 0: it is no part of this life, or not yet.</summary>
    internal int Host { get; set; }

    /// <summary>True when nothing more is said to it.</summary>
    internal bool IsGone { get => field || link.IsClosed; private set; }

    /// <summary>Lets it bring its last checkpoint to the backup; the result is why that failed, or empty.</summary>
    internal Task<string> BringAheadAsync()
    {
        TaskCompletionSource<string> ahead = _ahead = new(TaskCreationOptions.RunContinuationsAsynchronously);
        link.Say(new PartAhead(""));
        return link.IsClosed ? Task.FromResult("It is not reached.") : ahead.Task;
    }

    internal void Brought(string failure) => _ahead?.TrySetResult(failure);

    /// <summary>Its last order. It ends the connection itself: a reset from here could overtake that.</summary>
    internal void Dismiss(PartVerb verb, string why)
    {
        (Offered, Host, IsGone) = (0, 0, true);
        link.Say(new PartOrder(verb, why));
    }
}
