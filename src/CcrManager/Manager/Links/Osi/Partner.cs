using System.Security.Cryptography;
using Ccr.AtomicActions.Contract;
using Ccr.Client.Settings;
using Ccr.Osi;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Links;

/// <summary>
/// A program that speaks only standard CCR. The lanes see a link in each direction that is always up. Settings replace
/// what a node would say about itself and its branches.
/// </summary>
internal sealed class Partner
{
    private const int FailureLifetimeMs = 600_000;

    private readonly OsiNetwork _network;
    private string? _failure;
    private long _calledAt;

    public Partner(OsiNetwork network, NodeName name, PartnerOptions options)
    {
        _network = network;
        OsiTarget target = OsiSettings.TargetOf(options);
        Title = target.Title;
        Address = OsiSettings.AddressOf(options)!;
        Servers = [.. options.Servers];

        // log-ready keeps this identity, so a superior with another title is not asked (SEM-3). log-commit has only a
        // subordinate's name, so nothing detects a change of that one's title.
        Identity = new ManagerIdentity(name, LogIdentity.Read(SHA256.HashData(Title.Whole!.Encoded)), 1);
        int timeoutMs = options.TimeoutMs > 0 ? options.TimeoutMs : network.Options.ActionTimeoutMs;
        BeginData = UserData.Of(new BeginData([name], [.. options.Begins.Distinct()], timeoutMs));
        BeginsServers = options.Begins.Count > 0;
        Outgoing = new AssociationGroup(network, NewLink(openedHere: true), this, new OsiRoute(name, Address, target));
        Incoming = new AssociationGroup(network, NewLink(openedHere: false), this, route: null);

        Link NewLink(bool openedHere) => new(network.Table.NextId(), openedHere, name, 0) { Peer = Identity };
    }

    public ManagerIdentity Identity { get; }

    public EntityTitle Title { get; }

    /// <summary>"HOST:PORT".</summary>
    public string Address { get; }

    public IReadOnlyList<string> Servers { get; }

    /// <summary>The user data that its C-BEGIN-RI is given on arrival.</summary>
    public UserData BeginData { get; }

    public bool BeginsServers { get; }

    public AssociationGroup Outgoing { get; }

    public AssociationGroup Incoming { get; }

    /// <summary>
    /// Why the last call failed, or null. A partner is called only when needed, so a failure expires. It lasts longer
    /// than the pause between two attempts of recovery.
    /// </summary>
    public string? RecentFailure => _network.Time.GetElapsedTime(_calledAt).TotalMilliseconds
        < Math.Max(FailureLifetimeMs, 2L * _network.Options.RecoverBackoffMsMax) ? _failure : null;

    public PeerStatus Status => new(
        Identity, ListenAddresses.OsiPrefix + Address,
        "standard partner, log cannot be verified" + (_failure is null ? "" : ", last call failed"));

    public void RecordCall(string? failure)
    {
        (_calledAt, _failure) = (_network.Time.GetTimestamp(), failure);
        if (failure is not null)
        {
            _network.LogUnreachable(this, failure);
        }
    }

    public LinkUp LinkUpOf(AssociationGroup group) =>
        new(group.Link.Id, Identity, 1, group.Link.OpenedHere, "") { PartnerTitle = Title.Whole };
}
