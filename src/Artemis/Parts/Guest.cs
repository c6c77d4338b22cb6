using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>A node that has called the home, for as long as that connection lasts.</summary>
internal sealed class Guest(PartLink link, PartState state)
{
    internal PartLink Link => link;

    /// <summary>What it has said last.</summary>
    internal PartState State { get; set; } = state;

    internal string Node { get; } = state.Node.Value;

    /// <summary>The host that it was welcomed with on this connection; 0: it was not.</summary>
    internal int Offered { get; set; }

    /// <summary>The host that it sends packets as; 0: it is no part of this life, or not yet.</summary>
    internal int Host { get; set; }

    /// <summary>True when nothing more is said to it.</summary>
    internal bool IsGone { get => field || link.IsClosed; private set; }

    /// <summary>Its last order. It ends the connection itself: a reset from here could overtake that.</summary>
    internal void Dismiss(PartVerb verb, string why)
    {
        (Offered, Host, IsGone) = (0, 0, true);
        link.Say(new PartOrder(verb, why));
    }
}
