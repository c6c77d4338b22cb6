using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests;

/// <summary>Slots and branch names of released versions hold these encodings, so they must not change.</summary>
public sealed class ServerIdentityTests
{
    private const string Identity = "7301/16384/5432", Machine = "10.0.0.7", Address = "db/5432/orders";

    [Fact]
    public void The_fingerprint_of_a_server_is_that_of_the_releases()
    {
        Assert.Equal("f26b56ba35c8ee8c-87f7e95de06fed5b-c4fda5b1a9f44ad4", Fingerprint.Of(Identity, Machine, Address));
        Assert.Equal("--c4fda5b1a9f44ad4", Fingerprint.Of("", "", Address));
    }

    [Fact]
    public void The_origin_in_a_branch_name_is_that_of_the_releases() =>
        Assert.Equal(0x6c1899aba977dbd2UL, ServerOrigin.Of(Identity, Machine, Address).Bits);
}
