namespace Ccr.Artemis;

/// <summary>
/// A group's store together with the lock on its directory, which a server holds for as long as it runs.
/// </summary>
/// <param name="Claim">Keeps others away until it is disposed of.</param>
/// <param name="Store">What the group keeps.</param>
internal sealed record OpenedGroup(IDisposable Claim, GroupStore Store) : IDisposable
{
    /// <summary>Claims a group and opens it.</summary>
    /// <exception cref="IOException">Another process serves it.</exception>
    /// <exception cref="InvalidDataException">The journal is damaged; the message says where.</exception>
    internal static OpenedGroup Open(GroupFolder folder, GroupSettings settings)
    {
        IDisposable claim = folder.Claim();
        try
        {
            long earlier = folder.LastEarlierSegment;
            GroupStore store =
                GroupStore.Open(new DiskDirectory(folder.Root), new DiskDirectory(folder.Segments), settings);
            store.Segments.SkipTo(earlier);
            return new OpenedGroup(claim, store);
        }
        catch
        {
            claim.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        Store.Dispose();
        Claim.Dispose();
    }
}
