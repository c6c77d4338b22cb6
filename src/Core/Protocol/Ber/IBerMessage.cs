using System.ComponentModel;

namespace Ccr.Protocol.Ber;

/// <summary>A value that writes itself as one BER element.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IBerMessage
{
    /// <summary>Writes the value as one element.</summary>
    void Write(BerWriter writer);
}
