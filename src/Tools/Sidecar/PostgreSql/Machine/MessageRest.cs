namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>The unread end of a message, and whether it goes to the other side.</summary>
internal sealed class MessageRest
{
    private bool _passes;

    public int Bytes { get; private set; }

    public bool IsPassing => Bytes > 0 && _passes;

    public void Begin(int bytes, bool passes) => (Bytes, _passes) = (bytes, passes);

    public int Take(ReadOnlySpan<byte> input, MessageBuffer to)
    {
        int count = Math.Min(Math.Min(Bytes, input.Length), MessageBuffer.ChunkBytes);
        to.Write(_passes ? input[..count] : default);
        Bytes -= count;
        return count;
    }
}
