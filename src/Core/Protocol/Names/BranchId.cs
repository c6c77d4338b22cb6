using System.Diagnostics.CodeAnalysis;

namespace Ccr.Protocol.Names;

/// <summary>A branch ID: the node that began the branch, and a suffix that is unique within the transaction.</summary>
public sealed class BranchId(AeTitle initiator, Suffix suffix) : IEquatable<BranchId>
{
    /// <summary>The node that began the branch.</summary>
    public AeTitle Initiator { get; } = initiator;

    /// <summary>Unique among the initiator's branches of one transaction.</summary>
    public Suffix Suffix { get; } = suffix;

    /// <inheritdoc/>
    public bool Equals([NotNullWhen(true)] BranchId? other) =>
        other is not null && Suffix.Equals(other.Suffix) && Initiator.Equals(other.Initiator);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as BranchId);

    /// <inheritdoc/>
    public override int GetHashCode() => unchecked((Initiator.GetHashCode() * 31) + Suffix.GetHashCode());

    /// <summary>"INITIATOR:SUFFIX", for example <c>tokyo:3.7</c>.</summary>
    public override string ToString() => $"{Initiator}:{Suffix}";

    /// <summary>Parses the result of <see cref="ToString"/>.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, [NotNullWhen(true)] out BranchId? branch)
    {
        branch = null;
        if (!TitledSuffix.TryParse(text, out AeTitle? title, out Suffix suffix))
        {
            return false;
        }

        branch = new BranchId(title, suffix);
        return true;
    }
}
