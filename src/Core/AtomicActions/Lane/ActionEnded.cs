using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>For the host's metrics: a transaction, or this node's branch of it, has ended.</summary>
internal readonly record struct ActionEnded(AtomicActionId Action, bool IsRoot, Outcome Outcome, long DurationUs);
