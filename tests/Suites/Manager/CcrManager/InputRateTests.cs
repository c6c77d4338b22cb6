using Ccr.CcrManager.Lanes;

namespace Ccr.CcrManager.Tests;

public sealed class InputRateTests
{
    [Theory]
    [InlineData(15, false)]
    [InlineData(25, true)]
    public void ItIsFastFromTwentyInputsAMillisecond(int inputsPerMs, bool fast)
    {
        var pace = new InputRate();
        DateTimeOffset start = DateTimeOffset.UnixEpoch;
        for (int ms = 0; ms <= 200; ms++)
        {
            pace.Took(ms * inputsPerMs, start.AddMilliseconds(ms));
        }

        Assert.Equal(fast, pace.IsFast);
    }

    [Fact]
    public void TheFirstTurnAfterAPauseIsNotFast()
    {
        var pace = new InputRate();
        DateTimeOffset now = DateTimeOffset.UnixEpoch;
        pace.Took(0, now);
        pace.Took(ManagerLimits.FastPaceInputs, now.AddMilliseconds(1));
        Assert.True(pace.IsFast);
        pace.Took(ManagerLimits.FastPaceInputs + 1, now.AddSeconds(1));
        Assert.False(pace.IsFast);
    }
}
