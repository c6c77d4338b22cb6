using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace Ccr.Sidecar;

/// <summary>A connection's input and feature, which shows the bytes that Kestrel is parsing.</summary>
internal sealed class WatchedInput(IDuplexPipe transport) : PipeReader, IDuplexPipe
{
    /// <summary>What the last read has returned. Empty once Kestrel has advanced.</summary>
    public ReadOnlySequence<byte> Current { get; private set; }

    public PipeReader Input => this;

    public PipeWriter Output => transport.Output;

    public static ConnectionDelegate Before(ConnectionDelegate next) => connection =>
    {
        WatchedInput input = new(connection.Transport);
        connection.Transport = input;
        connection.Features.Set(input);
        return next(connection);
    };

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ReadResult result = await transport.Input.ReadAsync(cancellationToken);
        Current = result.Buffer;
        return result;
    }

    public override bool TryRead(out ReadResult result)
    {
        bool hasRead = transport.Input.TryRead(out result);
        Current = result.Buffer;
        return hasRead;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        Current = default;
        transport.Input.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => transport.Input.CancelPendingRead();

    public override void Complete(Exception? exception = null)
    {
        Current = default;
        transport.Input.Complete(exception);
    }
}
