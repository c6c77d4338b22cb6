namespace Ccr;

/// <summary>How one attempt of a <see cref="FakeCcr"/> has ended.</summary>
public enum FakeCcrOutcome
{
    /// <summary>The attempt has committed. Its messages were sent, and its callbacks have run.</summary>
    Committed,

    /// <summary>The attempt was rolled back, and was not retried.</summary>
    RolledBack,

    /// <summary>The attempt was rolled back, and the work ran again.</summary>
    Retried,

    /// <summary>The caller got a CcrOutcomeUnknownException.</summary>
    Unknown,
}
