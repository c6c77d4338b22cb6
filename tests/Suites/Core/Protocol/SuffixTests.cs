using Ccr.Protocol.Names;

namespace Ccr.Protocol.Tests;

/// <summary>A suffix of epoch and counter has no array. Peers still compute its lane from its twelve octets.</summary>
public sealed class SuffixTests
{
    [Theory]
    [InlineData(0u, 0ul, "000000000000000000000000")]
    [InlineData(3u, 42ul, "00000003000000000000002A")]
    [InlineData(uint.MaxValue, ulong.MaxValue - 1, "FFFFFFFFFFFFFFFFFFFFFFFE")]
    public void A_counter_is_the_same_as_its_octets(uint epoch, ulong counter, string hex)
    {
        byte[] octets = Convert.FromHexString(hex);
        Suffix suffix = Suffix.OfCounter(epoch, counter);

        Assert.Equal(Suffix.OfOctets(octets), suffix);
        Assert.Equal(octets, suffix.Octets);
        Assert.Equal(StableHash.Of(octets), suffix.StableHash());
        Assert.Equal($"{epoch}.{counter}", suffix.ToString());
        Assert.Equal((false, false, 0L), (suffix.IsNone, suffix.IsInteger, suffix.Integer));
        Assert.NotEqual(Suffix.OfInteger(unchecked((long)counter)), suffix);
    }
}
