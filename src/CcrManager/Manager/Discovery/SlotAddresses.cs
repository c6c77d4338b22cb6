using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Replicas;

/// <summary>Where the owner of a slot listens. It is a value of the slot's state.</summary>
/// <param name="Log">The slot's log.</param>
/// <param name="Epoch">The owner's epoch. The value outlives that owner, until the next one replaces it.</param>
/// <param name="Link">The address of the owner's manager, "HOST:PORT".</param>
/// <param name="Forward">The owner's address for forwarded requests, "HOST:PORT", or empty.</param>
/// <param name="Key">The key that forwarded requests have to carry, or empty.</param>
internal sealed record SlotAddress(string Log, uint Epoch, string Link, string Forward, string Key)
{
    public const string Name = "address";

    /// <summary>A later version may append fields.</summary>
    public static SlotAddress? Read(byte[]? value) =>
        Encoding.UTF8.GetString(value ?? []).Split(' ')
            is ["1", string log, string epoch, string link, string forward, string key, ..]
        && uint.TryParse(epoch, CultureInfo.InvariantCulture, out uint number)
            ? new SlotAddress(log, number, link, forward, key)
            : null;

    public bool IsOf(ManagerIdentity owner) => Epoch == owner.Epoch && Log == owner.Log.ToString();

    public byte[] ToBytes() =>
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"1 {Log} {Epoch} {Link} {Forward} {Key}"));
}

/// <summary>The addresses of other slots. Each is read from the store once for each owner.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to release.")]
internal sealed class SlotAddresses(ILogHome store, TimeProvider time)
{
    /// <summary>
    /// Limits the reads for unknown nodes. Anybody can send a request that names one, and the log uses the same
    /// connection to the store.
    /// </summary>
    private static readonly TimeSpan PauseAfterMiss = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<NodeName, SlotAddress> _known = [];
    private readonly SemaphoreSlim _reading = new(1);

    /// <summary>The slots of this application that have an owner with a known address.</summary>
    public IEnumerable<Announcement> Owned =>
        from owner in store.Owners
        let address = _known.GetValueOrDefault(owner.Node)
        where address?.IsOf(owner) == true
        orderby owner.Node
        select new Announcement(owner, address.Link, "");

    /// <summary>The slots whose owner's address has not been read yet.</summary>
    public IEnumerable<NodeName> Unknown =>
        store.Owners.Where(owner => _known.GetValueOrDefault(owner.Node)?.IsOf(owner) != true).Select(one => one.Node);

    /// <summary>Reads a slot's address, and blocks meanwhile. Nothing changes if the store does not respond.</summary>
    public void Read(NodeName node)
    {
        try
        {
            if (SlotAddress.Read(store.ReadStateOf(node, SlotAddress.Name)) is { } address)
            {
                _known[node] = address;
            }
        }
        catch (IOException)
        {
            // The heartbeat reports the store's failure.
        }
    }

    /// <summary>True when the store has had that owner at that address. It may block.</summary>
    public bool Knows(Announcement owner)
    {
        bool IsKnown() => _known.GetValueOrDefault(owner.Identity.Node) is { } address
            && address.IsOf(owner.Identity) && address.Link == owner.Address;
        if (!IsKnown())
        {
            Read(owner.Identity.Node);
        }

        return IsKnown();
    }

    /// <summary>
    /// Returns a node's address for forwarded requests. Null if that start of the node has ended, or accepts no
    /// forwarded requests.
    /// </summary>
    public async ValueTask<SlotAddress?> FindForwardingAsync(NodeName node, uint epoch, CancellationToken cancellation)
    {
        if (Find() is { } known)
        {
            return known;
        }

        await _reading.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (Find() is null)
            {
                await Task.Run(() => Read(node), CancellationToken.None).ConfigureAwait(false);
            }

            await Task.Delay(Find() is null ? PauseAfterMiss : TimeSpan.Zero, time, CancellationToken.None)
                .ConfigureAwait(false);
            return Find();
        }
        finally
        {
            _reading.Release();
        }

        SlotAddress? Find() =>
            _known.GetValueOrDefault(node) is { Forward.Length: > 0 } one && one.Epoch == epoch ? one : null;
    }
}
