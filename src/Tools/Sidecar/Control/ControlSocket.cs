using System.Data.Common;
using System.Transactions;
using Ccr.Client;

namespace Ccr.Sidecar;

/// <summary>The control socket. Each connection is one <see cref="Conversation"/>.</summary>
/// <param name="ccr">The runtime.</param>
/// <param name="attempts">The open attempts.</param>
/// <param name="open">The line that opens an attempt, without its ID and its token.</param>
internal sealed class ControlSocket(CcrRuntime ccr, OpenAttempts attempts, ControlReply open) : IConnectionHandler
{
    public const string Stopping = "The sidecar is stopping.";

    public ReadOnlyMemory<byte> Overloaded { get; } = new ControlReply(ControlReply.Failed)
    {
        Error = $"The sidecar has {SidecarLimits.Connections} open transactions, which is the limit.",
    }.ToLine();

    /// <summary>Reports "failed" only if nothing has been committed.</summary>
    public static ControlReply ReplyTo(Exception error)
    {
        FailedAttempt facts = FailedAttempt.Of(error);
        bool mayHaveCommitted = facts.IsOutcomeUnknown || facts.HasEffectOutside || facts.MayHaveLeftWrites;
        string text = error is OperationCanceledException ? Stopping
            : error is TransactionAbortedException { InnerException: TimeoutException } ? Attempt.TimedOut
            : TransientErrors.MessageOf(error);
        return new(mayHaveCommitted ? ControlReply.Unknown : ControlReply.Failed)
        {
            Error = text,
            Code = TransientErrors.CausesOf(error is CcrRolledBackException ? error.InnerException : error)
                .OfType<DbException>().Select(one => one.SqlState).FirstOrDefault(code => code is not null),
        };
    }

    public async Task ServeAsync(Stream stream, PortConnections.Connection connection)
    {
        LineReader lines = new(stream);
        CcrRunOptions options;
        try
        {
            if (await ReadFirstAsync(lines, connection.Stop) is not { } first)
            {
                return;
            }

            options = BeginLine.Parse(first);
        }
        catch (Exception e) when (e is FormatException or OperationCanceledException)
        {
            string why = e is FormatException ? e.Message : "The sidecar is stopping, or has too many connections.";
            await stream.WriteAsync(new ControlReply(ControlReply.Failed) { Error = why }.ToLine());
            return;
        }

        Conversation conversation = new(attempts, open, stream, lines, options);
        using (connection.Hold())
        {
            await stream.WriteAsync((await conversation.RunAsync(ccr, connection.Stop)).ToLine());
        }

        // A late answer should not meet a closed socket. A program might take that for an unknown outcome.
        await Task.WhenAny(conversation.Answer ?? Task.CompletedTask).WaitAsync(connection.Stop);
    }

    private static async Task<string?> ReadFirstAsync(LineReader lines, CancellationToken stop)
    {
        try
        {
            return await lines.ReadAsync().WaitAsync(SidecarLimits.Handshake, stop);
        }
        catch (TimeoutException)
        {
            throw new FormatException(
                $"No first line came within {SidecarLimits.Handshake.TotalSeconds} s. End it with a newline.");
        }
    }
}
