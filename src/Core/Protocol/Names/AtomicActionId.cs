using System.Diagnostics.CodeAnalysis;

namespace Ccr.Protocol.Names;

/// <summary>A transaction ID: the node that began the transaction, and a suffix that is unique at that node.</summary>
public sealed class AtomicActionId(AeTitle owner, Suffix suffix) : IEquatable<AtomicActionId>
{
    private readonly int _hash = unchecked((owner.GetHashCode() * 31) + suffix.GetHashCode());

    /// <summary>The node that began the transaction.</summary>
    public AeTitle Owner { get; } = owner;

    /// <summary>Unique at the owner.</summary>
    public Suffix Suffix { get; } = suffix;

    /// <summary>
    /// The lane of this transaction on a node with <paramref name="lanes"/> lanes (asn1/CCR-Link.asn1).
    /// </summary>
    internal int LaneOf(int lanes) => lanes == 1 ? 0 : (int)(Suffix.StableHash() % (uint)lanes);

    /// <inheritdoc/>
    public bool Equals([NotNullWhen(true)] AtomicActionId? other) => other is not null
        && _hash == other._hash && Suffix.Equals(other.Suffix) && Owner.Equals(other.Owner);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as AtomicActionId);

    /// <inheritdoc/>
    public override int GetHashCode() => _hash;

    /// <summary>"OWNER:SUFFIX", for example <c>tokyo:3.42</c> (epoch 3, counter 42).</summary>
    public override string ToString() => $"{Owner}:{Suffix}";

    /// <summary>Parses the result of <see cref="ToString"/>.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, [NotNullWhen(true)] out AtomicActionId? action)
    {
        action = null;
        if (!TitledSuffix.TryParse(text, out AeTitle? title, out Suffix suffix))
        {
            return false;
        }

        action = new AtomicActionId(title, suffix);
        return true;
    }
}
