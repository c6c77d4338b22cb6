using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>Reaches a <see cref="WitnessServer"/>. It keeps its connection, so that a failover finds it open.</summary>
internal sealed class NodeWitness(CheckpointServerOptions options, string node) : IWitness, IFrameSink
{
    private FramedConnection? _connection;
    private TaskCompletionSource<BackupVerdict>? _answer;

    /// <inheritdoc/>
    public async Task<WitnessAnswer> SendAsync(UInt128 pairing, string? claimant, CancellationToken cancellation)
    {
        try
        {
            if (_connection is not { IsClosed: false })
            {
                Place place = await ServerAddress
                    .FindAsync(options.LocationSocket!, WitnessServer.NameOn(node), cancellation).ConfigureAwait(false);
                _connection = await ServerDialer.DialAsync(options, place, this, cancellation).ConfigureAwait(false);
            }

            _answer = new TaskCompletionSource<BackupVerdict>(TaskCreationOptions.RunContinuationsAsynchronously);
            NodeName? name = claimant is null ? null : NodeName.Parse(claimant);
            _connection.Send<BackupMessage>(new BackupClaim(pairing, name));
            _connection.Flush();
            BackupVerdict verdict = await _answer.Task.WaitAsync(cancellation).ConfigureAwait(false);
            return verdict.Pairing == pairing && (claimant is null || verdict.Winner is not null)
                ? new WitnessAnswer(verdict.Winner?.Value, verdict.Register, verdict.Failure)
                : throw new IOException(verdict.Failure ?? "Its response does not match the request.");
        }
        catch (Exception e) when (e is IOException or CcrRefusedException or OperationCanceledException)
        {
            _connection?.Close("The witness did not respond.");
            cancellation.ThrowIfCancellationRequested();
            throw new IOException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        if (BackupMessage.Decode(frame, out _) is not BackupVerdict verdict)
        {
            connection.Close("The witness sent an unexpected message.");
        }
        else if (connection == _connection)
        {
            _answer?.TrySetResult(verdict);
        }
    }

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason)
    {
        if (connection == _connection)
        {
            _answer?.TrySetException(new IOException(reason));
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _connection?.DisposeAsync() ?? ValueTask.CompletedTask;
}
