namespace Ccr.Asn1;

/// <summary>A module, a value or an encoding is wrong. The message is a sentence that says where and what.</summary>
internal sealed class Asn1Exception : Exception
{
    /// <inheritdoc/>
    public Asn1Exception()
    {
    }

    /// <inheritdoc/>
    public Asn1Exception(string message)
        : base(message)
    {
    }

    /// <inheritdoc/>
    public Asn1Exception(string message, Exception innerException)
        : base(message, innerException)
    {
    }
}
