namespace Ccr;

/// <summary>How one attempt of a <see cref="FakeCcr"/> has ended.</summary>
public enum FakeCcrOutcome
{
    /// <summary>Its messages were sent, and its callbacks have run.</summary>
    Committed,

    /// <summary>It was rolled back, and was the last attempt.</summary>
    RolledBack,

    /// <summary>It was rolled back, and the work ran again.</summary>
    Retried,

    /// <summary>The caller got a CcrOutcomeUnknownException.</summary>
    Unknown,
}
