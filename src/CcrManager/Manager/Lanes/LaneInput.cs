using Ccr.AtomicActions.Contract;

namespace Ccr.CcrManager.Lanes;

/// <summary>What a lane's host takes from its inbox: an input of the core, or work for the host itself.</summary>
internal union LaneInput(Input, LaneJob, DeadlinesDue);

/// <summary>Something to be done on a lane's thread that is no input of its core.</summary>
internal sealed record LaneJob(Action<ILaneCore> Run);

/// <summary>The lane's timer has gone off: some of its deadlines are reached.</summary>
internal sealed record DeadlinesDue
{
    public static DeadlinesDue Instance { get; } = new();
}

/// <summary>An input in a lane's inbox, with the connection whose share of the inbox it uses.</summary>
internal readonly record struct InboxItem(LaneInput Input, Inflow? From, int Octets);
