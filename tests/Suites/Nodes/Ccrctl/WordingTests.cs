using Ccr.Ccrctl.Frames;

namespace Ccr.Ccrctl.Tests;

/// <summary>What an operator reads uses the manual's words.</summary>
public sealed class WordingTests
{
    private static readonly AtomicActionId Action = new(AeTitle.Of(NodeName.Parse("tokyo")), Suffix.OfCounter(3, 42));

    [Fact]
    public void A_dump_names_a_decision_that_only_a_checkpoint_still_has() => Assert.Contains(
        "log-commit         tokyo:3.42",
        LogRecordText.Of(new Checkpoint(1, 1, FakeManager.Identity, [new LogCommit(Action, null, null, [], [])])),
        StringComparison.Ordinal);
}
