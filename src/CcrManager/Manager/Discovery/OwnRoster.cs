using System.Globalization;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Replicas;

/// <summary>
/// What an embedded manager publishes about itself. The store gets its addresses. Its peers get its services and its
/// application's other slots. The manager offers a service only when the other replicas can forward requests to it.
/// </summary>
internal sealed class OwnRoster(
    ReplicaNetwork network, ILogHome store, bool isAdopted, LinkTable links, ServerRegistry registry)
{
    private const int ReadEveryMs = 500;

    private volatile SlotAddress? _published;
    private long _readAtMs;
    private int _isSyncing;

    public SlotAddresses Addresses { get; } = new(store, network.Time);

    /// <summary>The current roster.</summary>
    public Roster Current => new([.. Services], [.. Addresses.Owned]);

    private IEnumerable<string> Services =>
        isAdopted || !network.TakesBranches || IsWriteDue ? [] : registry.ConnectedOfKind("service");

    private SlotAddress Address
    {
        get
        {
            (string link, ManagerIdentity self) = (links.Address, links.Self);
            SlotAddress address = new(self.Log.ToString(), self.Epoch, link, "", "");
            return isAdopted || network.Forwarded is not var (port, key) ? address : address with
            {
                Forward = string.Create(CultureInfo.InvariantCulture, $"{link[..link.LastIndexOf(':')]}:{port}"),
                Key = key,
            };
        }
    }

    /// <summary>The response to a discovery request, or null while this replica offers no service.</summary>
    public string? Introduction()
    {
        Sync();
        return Services.Any() ? $"ccr/1 {links.Self.Node} {links.Address}" : null;
    }

    /// <summary>
    /// Writes this manager's addresses, and reads those of new owners, if needed. The work runs in the background.
    /// </summary>
    public void Sync()
    {
        if ((IsWriteDue || IsReadDue) && Interlocked.Exchange(ref _isSyncing, 1) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(_ => Exchange(), null);
        }
    }

    private bool IsWriteDue => store.IsSupervised && _published != Address;

    private bool IsReadDue =>
        network.Time.NowMs() - Volatile.Read(ref _readAtMs) >= ReadEveryMs && Addresses.Unknown.Any();

    private void Exchange()
    {
        try
        {
            if (Address is var address && address != _published)
            {
                store.Write(SlotAddress.Name, address.ToBytes());
                _published = address;
            }

            foreach (NodeName node in IsReadDue ? Addresses.Unknown.ToArray() : [])
            {
                Addresses.Read(node);
                Volatile.Write(ref _readAtMs, network.Time.NowMs());
            }
        }
        catch (IOException)
        {
            // The slot is lost or released, which ends this manager.
        }
        finally
        {
            Volatile.Write(ref _isSyncing, 0);
        }
    }
}
