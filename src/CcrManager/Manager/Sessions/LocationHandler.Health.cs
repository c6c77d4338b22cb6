using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Sessions;

/// <content>What the lookups show of lost Servers, and of peers that reject a certificate.</content>
internal sealed partial class LocationHandler
{
    public KnownServers Servers { get; } = new(time);

    /// <summary>Returns why TLS fails with a peer that may have this Server, or null.</summary>
    public Func<string, string?>? TlsFailureFor { get; set; }

    /// <summary>A peer that rejects a certificate is running, so "did not answer" would mislead.</summary>
    private Refusal? OfCertificate(string server, Refusal refusal) =>
        refusal.Code == RefusalCode.NodeUnreachable && TlsFailureFor?.Invoke(server) is { } why
            ? new Refusal(refusal.Code, $"No Server {server} is known at {self}, and a peer cannot be asked. {why}")
            : null;

    /// <summary>An application that calls services reports their failures itself.</summary>
    private void NoteResult(LookUp lookUp, ServerLocated answer)
    {
        bool isWanted = lookUp.Lanes.Count > 0;
        if (options.Network is not null)
        {
            return;
        }

        if (answer.Refusal is null && (answer.Node != self || registry.IsConnected(lookUp.Server)))
        {
            Servers.Found(lookUp.Server, answer.Node, hasFailedThere: isWanted && lookUp.Fresh);
        }
        else if (isWanted && _location is null && Replicas is { HasLocationServer: true })
        {
            Servers.Failed(KnownServers.LocationServer, "", hasExisted: true);
        }
        else if (registry.IsConnected(lookUp.Server))
        {
            // It has connected during the lookup. Transactions now find it without one, so none would end a report.
            Servers.Found(lookUp.Server, self);
        }
        else if (isWanted)
        {
            Servers.Failed(
                lookUp.Server, answer.Refusal?.Text ?? "It is not connected to the manager.",
                hasExisted: answer.Refusal is null or { Code: RefusalCode.ServerLost });
        }
    }

    /// <summary>Begins lookups that no lane waits for, so that a report ends when its Server is back.</summary>
    private void LookForMissed()
    {
        foreach (string server in _location is null ? [] : Servers.ToLookUp())
        {
            LookUp lookUp = new(++_lastReference, server, Fresh: false, time.GetTimestamp());
            if (_waiting.TryAdd((server, false), lookUp))
            {
                _byReference.Add(lookUp.Reference, lookUp);
                _location!.Send(new Locate(lookUp.Reference, server, Fresh: false));
            }
        }
    }
}
