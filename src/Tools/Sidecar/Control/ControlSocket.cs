using System.Data.Common;
using System.Transactions;
using Ccr.Client;

namespace Ccr.Sidecar;

/// <summary>The control socket. Each connection is one call of RunAsync, whose work the program does.</summary>
/// <param name="ccr">The runtime.</param>
/// <param name="attempts">The open attempts.</param>
/// <param name="open">The line that opens an attempt, without its ID and its token.</param>
internal sealed class ControlSocket(CcrRuntime ccr, OpenAttempts attempts, ControlReply open) : IConnectionHandler
{
    public ReadOnlyMemory<byte> Overloaded { get; } = new ControlReply(ControlReply.Failed)
    {
        Error = $"The sidecar has {SidecarLimits.Connections} open transactions, which is the limit.",
    }.ToLine();

    /// <summary>Reports "failed" only if nothing has been committed.</summary>
    public static ControlReply ReplyTo(Exception error)
    {
        FailedAttempt facts = FailedAttempt.Of(error);
        bool mayHaveCommitted = facts.IsOutcomeUnknown || facts.HasEffectOutside || facts.MayHaveLeftWrites;
        string text = error is OperationCanceledException ? "The sidecar is stopping."
            : error is TransactionAbortedException { InnerException: TimeoutException }
                ? "The transaction has reached its timeout, and was rolled back."
            : TransientErrors.MessageOf(error);
        return new(mayHaveCommitted ? ControlReply.Unknown : ControlReply.Failed)
        {
            Error = text,
            Code = TransientErrors.CausesOf(error is CcrRolledBackException ? error.InnerException : error)
                .OfType<DbException>().Select(one => one.SqlState).FirstOrDefault(code => code is not null),
        };
    }

    public Task ServeAsync(Stream stream, CancellationToken stop) =>
        new Conversation(ccr, attempts, open, stream).RunAsync(stop);

    private sealed class Conversation(CcrRuntime ccr, OpenAttempts attempts, ControlReply open, Stream stream)
    {
        private readonly LineReader _lines = new(stream);

        /// <summary>The program's answer to the last "open". An attempt can end before it comes.</summary>
        private Task<string?>? _answer;
        private string? _id;
        private bool _mayRetry = true;

        public async Task RunAsync(CancellationToken stop)
        {
            ControlReply reply = new(ControlReply.Committed);
            try
            {
                if (await ReadFirstAsync(stop) is not { } first)
                {
                    return;
                }

                CcrRunOptions options = BeginLine.Parse(first) with
                {
                    ShouldRetry = (_, isTransient) => isTransient && _mayRetry,
                };
                await ccr.RunAsync(AttemptAsync, options, stop);
            }
            catch (Exception e)
            {
                reply = ReplyTo(e);
            }

            await stream.WriteAsync((reply with { Id = _id }).ToLine(), CancellationToken.None);

            // A late answer must not meet a closed socket. The program would take that for an unknown outcome.
            await Task.WhenAny(_answer ?? Task.CompletedTask).WaitAsync(stop);
        }

        private async Task<string?> ReadFirstAsync(CancellationToken stop)
        {
            try
            {
                return await _lines.ReadAsync().WaitAsync(SidecarLimits.Handshake, stop);
            }
            catch (TimeoutException)
            {
                throw new FormatException(
                    $"No first line came within {SidecarLimits.Handshake.TotalSeconds} s. End it with a newline.");
            }
        }

        private async Task AttemptAsync(CancellationToken cancellation)
        {
            if (_answer is not null)
            {
                await CommitsAsync(cancellation); // the answer to the last attempt must not commit this one
            }

            _id = TransactionContext.Current!.Id.ToString();
            (Attempt attempt, bool commits) = await attempts.RunAsync(
                async attempt =>
                {
                    _answer = _lines.ReadAsync();
                    await stream.WriteAsync((open with { Id = _id, Token = attempt.Token }).ToLine(), cancellation);
                    return await CommitsAsync(cancellation);
                },
                cancellation);
            if (!commits)
            {
                throw attempt.Cause ?? new InvalidOperationException("The program has rolled the transaction back.");
            }

            attempt.ThrowUnlessComplete();
        }

        private async Task<bool> CommitsAsync(CancellationToken cancellation)
        {
            string? answer = await _answer!.WaitAsync(cancellation);
            bool commits = "commit".Equals(answer, StringComparison.OrdinalIgnoreCase);
            _mayRetry = commits || "rollback".Equals(answer, StringComparison.OrdinalIgnoreCase);
            return _mayRetry ? commits : throw new InvalidOperationException(
                answer is null ? "The program has closed its connection." : "The answer must be commit or rollback.");
        }
    }
}
