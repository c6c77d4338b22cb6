using Ccr.Databases.Contracts.Standbys;
using Ccr.Databases.Engines.MySql.Replicas;

namespace Ccr.Runtime.Tests.Standbys;

/// <summary>The stored forms of stamps and proofs, and the positions of MySQL (ADR 0046).</summary>
public sealed class ProofRuleTests
{
    [Fact]
    public void Format_1_keeps_its_keys()
    {
        CommitProof proof = new(0x1234, 0xabcdef, 0x1_0000_0000_1, 0x54321, ProofKind.Settled);

        Assert.Equal("63703112-34ab-cdef-0400-000000550c86", proof.Key.ToString());
        Assert.Equal("63733112-34ab-cdef-0400-000000550c84", proof.StampKey.ToString());
        Assert.Equal(proof, CommitProof.OfKey(proof.Key));
        Assert.Equal((0x7816bfu, 0x816bfu), (CommitProof.WriterOf("abc"), CommitProof.IdentityOf("abc")));
        Assert.Equal(CommitProof.SubjectOf("Stock"), CommitProof.SubjectOf("stock"));
    }

    [Fact]
    public void The_names_of_tenants_are_read_from_keys_in_any_order()
    {
        string[] names = ["a", "12345678", "müller-und-söhne-gmbh"];

        Assert.Equal(names.Order(), TenantNames.Of(names.SelectMany(TenantNames.KeysOf).Reverse()).Order());
    }

    [Fact]
    public void A_position_grows_with_the_binary_log()
    {
        Assert.True(BinaryLogPosition.OfFile("a.b.000009", "5000000000") < BinaryLogPosition.OfFile("a.b.000010", "4"));
        Assert.Equal(0, BinaryLogPosition.OfFile("", "4"));

        const string Primary = "0-1-50,1-1-7";
        long all = BinaryLogPosition.OfGtids(Primary, Primary);
        Assert.Equal(all, BinaryLogPosition.OfGtids("1-1-7,0-1-60,5-2-900", Primary));
        Assert.True(BinaryLogPosition.OfGtids("0-1-60,1-1-6,5-2-900", Primary) < all);
    }
}
