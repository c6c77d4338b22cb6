using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

/// <summary>Answers what Clients and operators ask about the databases of a node.</summary>
internal interface IDatabaseDesk
{
    /// <summary>
    /// Takes register-database, ask-orphans, resolve-orphan or scan-databases. It must not wait: it calls
    /// <paramref name="answer"/> later, from any thread.
    /// </summary>
    void Take(SessionMessage message, Action<SessionMessage> answer);

    /// <summary>Answers a peer's question about a call. It neither blocks nor throws.</summary>
    Task<CallAnswer> AnswerAsync(NodeName peer, CallQuestion question);

    /// <summary>The session of a Client has ended, and the lanes know it. It must not wait.</summary>
    void ClientLeft();
}
