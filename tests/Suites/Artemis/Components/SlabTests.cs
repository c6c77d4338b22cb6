namespace Ccr.Artemis.Tests;

/// <summary>Containers may share /dev/shm, and not see each other's processes.</summary>
public sealed class SlabTests
{
    [Fact]
    public void The_slab_of_a_server_that_is_not_seen_stays_until_that_is_gone()
    {
        string unseen;
        using (Slab slab = Slab.Create(JacketProtocol.PageBytes))
        {
            unseen = slab.Path.Replace($"-{Environment.ProcessId}-", $"-{int.MaxValue}-", StringComparison.Ordinal);
            Assert.True(NamedFiles.TryRename(slab.Path, unseen));
            Slab.Create(JacketProtocol.PageBytes).Dispose();
            Assert.True(File.Exists(unseen));
        }

        Slab.Create(JacketProtocol.PageBytes).Dispose();
        Assert.False(File.Exists(unseen));
    }
}
