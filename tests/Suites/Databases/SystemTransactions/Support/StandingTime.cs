namespace Ccr.SystemTransactions.Tests;

/// <summary>A clock by which no time goes by between two looks; its timers are due as ever.</summary>
internal sealed class StandingTime : TimeProvider
{
    public override long GetTimestamp() => 0;
}
