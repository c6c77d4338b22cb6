namespace Ccr.AtomicActionLog.Tests;

public sealed class ForcePaceTests
{
    private readonly ForcePace _pace = new();
    private TimeSpan _now;

    [Theory]
    [InlineData(100, 1_000, true)]
    [InlineData(100, 300, false)]
    [InlineData(1_000, 20_000, false)]
    public void The_log_has_little_to_do_where_forces_are_quick_and_few(int tookUs, int everyUs, bool isLight)
    {
        Force(tookUs, everyUs, times: 1_000);
        Assert.Equal(isLight, _pace.IsLight);
    }

    [Fact]
    public void Forces_that_waited_for_a_processor_do_not_make_the_disk_slow()
    {
        for (int i = 0; i < 100; i++)
        {
            Force(tookUs: 100, everyUs: 2_000, times: 1);
            Force(tookUs: 1_900, everyUs: 2_000, times: 3);
        }

        Assert.True(_pace.IsLight);
    }

    [Fact]
    public void One_force_that_hung_is_enough_until_they_are_quick_again()
    {
        Force(tookUs: 100, everyUs: 1_000, times: 250);
        Force(tookUs: 200_000, everyUs: 200_000, times: 1);
        Assert.False(_pace.IsLight);
        Force(tookUs: 100, everyUs: 1_000, times: 250);
        Assert.True(_pace.IsLight);
    }

    private void Force(int tookUs, int everyUs, int times)
    {
        for (int i = 0; i < times; i++)
        {
            _pace.Forced(_now, _now + TimeSpan.FromMicroseconds(tookUs));
            _now += TimeSpan.FromMicroseconds(everyUs);
        }
    }
}
