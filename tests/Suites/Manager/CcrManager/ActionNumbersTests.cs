using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Tests;

public sealed class ActionNumbersTests
{
    private static readonly ManagerIdentity Self = new(NodeName.Parse("tokyo"), new LogIdentity(1), 1);

    [Fact]
    public void Leased_identifiers_and_those_of_opened_actions_can_be_told_apart_and_never_meet()
    {
        ActionNumbers numbers = new(Self);
        HashSet<ulong> seen = [];
        for (int i = 0; i < 200; i++)
        {
            long first = numbers.NextBlock(1_000);
            for (int n = 0; n < 1_000; n++)
            {
                AtomicActionId opened = numbers.Next();
                AtomicActionId leased = new(opened.Owner, Suffix.OfCounter(1, (ulong)(first + n)));
                Assert.False(LeasedNumbers.Have(opened));
                Assert.True(LeasedNumbers.Have(leased));
                Assert.True(seen.Add(CounterOf(opened)) && seen.Add(CounterOf(leased)));
            }
        }
    }

    [Fact]
    public void What_was_not_given_in_this_epoch_is_known()
    {
        ActionNumbers numbers = new(Self);
        AtomicActionId first = numbers.Next();
        long leased = numbers.NextBlock(10);

        Assert.False(numbers.NeverGave(first));
        Assert.True(numbers.NeverGave(Of(1, CounterOf(first) + 1)));
        Assert.False(numbers.NeverGave(Of(1, (ulong)leased + 9)));
        Assert.True(numbers.NeverGave(Of(1, (ulong)leased + 10)));
        Assert.False(numbers.NeverGave(Of(2, 99))); // of another epoch: nobody can say
    }

    private static AtomicActionId Of(uint epoch, ulong counter) =>
        new(AeTitle.Of(Self.Node), Suffix.OfCounter(epoch, counter));

    private static ulong CounterOf(AtomicActionId action)
    {
        Assert.True(action.Suffix.TryGetCounter(out _, out ulong counter));
        return counter;
    }
}
