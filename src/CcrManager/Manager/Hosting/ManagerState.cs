using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Operator;
using Ccr.Client;

namespace Ccr.CcrManager;

/// <summary>What a manager has opened or loaded before it accepts a connection.</summary>
/// <param name="Home">Where the log and the other state are stored.</param>
/// <param name="Layout">The paths in the node's directory.</param>
/// <param name="Log">The transaction log.</param>
/// <param name="Peers">The peers that this node knows.</param>
/// <param name="StartupPeers">The peers that must respond before the lanes send anything.</param>
/// <param name="Held">The quarantined transactions.</param>
/// <param name="Trace">The record of protocol messages.</param>
internal sealed record ManagerState(
    ILogHome Home, NodeLayout Layout, IAtomicActionLog Log, PeerStore Peers, StartupPeers StartupPeers,
    HeldActions Held, TraceStore Trace);
