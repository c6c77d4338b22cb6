using System.Data.Common;
using System.Diagnostics;
using System.Transactions;
using Ccr.Client;
using Ccr.Sidecar.Control;
using Ccr.Sidecar.Messages;

namespace Ccr.Sidecar;

/// <summary>The control socket. Each first line begins a <see cref="Conversation"/>, or a watch.</summary>
/// <param name="ccr">The runtime.</param>
/// <param name="attempts">The open attempts.</param>
/// <param name="open">The line that opens an attempt, without its ID and its token.</param>
internal sealed class ControlSocket(CcrRuntime ccr, OpenAttempts attempts, ControlReply open) : IConnectionHandler
{
    public const string Stopping = "The sidecar is stopping.";

    private readonly Admission _admission = Admission.For(ccr);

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
        for (bool isKept = false; await ReadAsync(stream, lines, isKept, connection.Stop) is { } first; isKept = true)
        {
            Task<string?>? answer;
            using (connection.Hold())
            {
                if (first.Compensation is { } compensation)
                {
                    await stream.WriteAsync(
                        (await CompensationRequests.AnswerAsync(ccr, compensation, lines, connection.Stop)).ToLine());
                    return;
                }

                using Activity? span = first.Watched is null ? SidecarSpans.StartRun(first.TraceParent) : null;
                Conversation? conversation =
                    first.Watched is null ? new(attempts, open, stream, lines, first.Options) : null;
                ControlReply outcome = await (conversation?.RunAsync(ccr, _admission, connection.Stop)
                    ?? WatchAsync(first.Watched!, stream, connection.Stop));
                span?.SetStatus(outcome.Error is null ? ActivityStatusCode.Unset : ActivityStatusCode.Error);
                await stream.WriteAsync(outcome.ToLine());
                answer = conversation?.Answer;
            }

            // A late answer should not meet a closed socket, and must not count for the next transaction.
            await Task.WhenAny(answer ?? Task.CompletedTask).WaitAsync(connection.Stop);
            if (!first.Keeps || answer is { IsCompletedSuccessfully: false })
            {
                return;
            }
        }
    }

    /// <summary>
    /// Returns null if the connection is to be closed. A kept one that is idle closes without a word.
    /// </summary>
    private static async Task<BeginLine?> ReadAsync(
        Stream stream, LineReader lines, bool isKept, CancellationToken stop)
    {
        try
        {
            return await (isKept ? lines.ReadAsync().WaitAsync(stop) : ReadFirstAsync(lines, stop)) is { } first
                ? BeginLine.Parse(first)
                : null;
        }
        catch (Exception e) when (e is FormatException || (e is OperationCanceledException && !isKept))
        {
            string why = e is FormatException ? e.Message : "The sidecar is stopping, or has too many connections.";
            await stream.WriteAsync(
                new ControlReply(ControlReply.Failed) { Error = why }.ToLine(), CancellationToken.None);
            return null;
        }
    }

    private async Task<ControlReply> WatchAsync(string token, Stream stream, CancellationToken stop)
    {
        attempts.Workers.NoteWatch(token);
        if (attempts.OutcomeOf(token) is not { } outcome)
        {
            return new(ControlReply.Unknown) { Error = "No running or recent request has this token." };
        }

        // A handler that is told this can give its work up.
        if (outcome.IsCompleted && await outcome is { State: not ControlReply.Committed } known)
        {
            return known;
        }

        await stream.WriteAsync(new ControlReply(ControlReply.Watching).ToLine(), stop);
        return await outcome.WaitAsync(stop);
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
