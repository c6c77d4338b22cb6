using Ccr.Protocol.Names;

namespace Ccr.Protocol.Tests;

public sealed class SlotNamesTests
{
    [Theory]
    [InlineData("shop")]
    [InlineData("a-name-of-19-letter")]
    [InlineData("a-name-of-20-letters")]
    public void A_directory_slot_and_a_shared_slot_belong_to_one_application(string application)
    {
        NodeName shared = NodeName.Parse($"{SlotNames.SharedNameOf(application)}-r999");

        Assert.True(SlotNames.AreOfOneApplication(NodeName.Parse($"{application}-1"), shared));
        Assert.False(SlotNames.AreOfOneApplication(NodeName.Parse($"{application[..^1]}x-1"), shared));
    }
}
