using Ccr.AtomicActionLog.Storage;
using Ccr.AtomicActions.Contract;

namespace Ccr.AtomicActionLog.Tests;

/// <summary>
/// An old copy of a log lacks the later decisions. So the error for a log that has lost records must advise a new log,
/// and never a restore.
/// </summary>
public sealed class DamageAdviceTests : IDisposable
{
    private readonly SmallLog _log = new();

    public void Dispose() => _log.Dispose();

    [Theory]
    [InlineData(1, "is not complete")]
    [InlineData(7, "is damaged in the middle")]
    public void A_lost_record_needs_a_new_log(int sequence, string cause)
    {
        byte[] octets = [.. _log.Octets];
        octets.AsSpan((int)_log.Found[sequence - 1].Address, _log.Found[sequence - 1].Octets).Clear();
        _log.Put(octets);

        AssertAdvice(cause);
    }

    [Fact]
    public void A_lost_end_needs_a_new_log()
    {
        _log.Put(_log.Octets.AsSpan(0, (int)_log.Found[2].Address));

        AssertAdvice("were durable");
    }

    [Fact]
    public void Garbage_without_a_witness_needs_a_new_log()
    {
        _log.Put("This is not a record."u8);
        File.WriteAllBytes(_log.Files.HighWaterMark, []);

        AssertAdvice("no complete record");
    }

    [Fact]
    public void A_witness_without_its_log_needs_a_new_log()
    {
        using Scratch scratch = new();
        Directory.CreateDirectory(scratch.Log);
        File.Copy(_log.Files.HighWaterMark, new LogFiles(scratch.Log).HighWaterMark);

        AssertAdvice("the records are missing", Assert.Throws<LogFailedException>(scratch.Open).Message);
    }

    private void AssertAdvice(string cause) => AssertAdvice(cause, _log.Judge().Refusal);

    private static void AssertAdvice(string cause, string? message)
    {
        Assert.Contains(cause, message, StringComparison.Ordinal);
        Assert.Contains("'ccrctl node new-log --data DIR'", message, StringComparison.Ordinal);
        Assert.Contains("Do not restore the log from a backup", message, StringComparison.Ordinal);
        Assert.DoesNotContain("from a complete copy", message, StringComparison.Ordinal);
    }
}
