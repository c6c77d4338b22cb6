namespace Ccr.Protocol.Ber;

/// <summary>
/// Lends the thread's writer for an encoding that is copied or decoded at once. A nested use gets a new writer.
/// </summary>
internal readonly ref struct ScratchWriter
{
    /// <summary>A writer that has grown beyond this is left to the garbage collector.</summary>
    private const int KeptOctetsMax = 4_096;

    [ThreadStatic]
    private static BerWriter? s_idle;

    private readonly BerWriter _writer;

    /// <summary>Encodes the message.</summary>
    public ScratchWriter(IBerMessage message)
    {
        (_writer, s_idle) = (s_idle ?? new BerWriter(), null);
        message.Write(_writer);
    }

    /// <summary>The encoding. It is valid until <see cref="Dispose"/>.</summary>
    public ReadOnlySpan<byte> Written => _writer.Written;

    public void Dispose()
    {
        if (_writer.Length <= KeptOctetsMax)
        {
            _writer.Reset();
            s_idle = _writer;
        }
    }
}
