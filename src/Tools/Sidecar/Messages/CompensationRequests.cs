using System.Text.Json;
using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Messaging;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Sidecar.Messages;

/// <summary>The first line of the control protocol that asks for a compensation. The body's bytes follow it.</summary>
internal sealed record CompensationLine(string Token, string Key, string Destination, int Bytes)
{
    public const string Field = "compensate";

    /// <exception cref="FormatException">The line is not valid. The message says why.</exception>
    public static CompensationLine Parse(JsonElement line) =>
        BeginLine.NumberOf(ValueOf(line, "bytes")) is >= 0 and <= SendFunctions.BodyBytes and int bytes
            ? new($"{ValueOf(line, Field)}", $"{ValueOf(line, "key")}", $"{ValueOf(line, "destination")}", bytes)
            : throw new FormatException($"bytes must be the size of the body, which may be {SendFunctions.BodyBytes}.");

    private static JsonElement ValueOf(JsonElement line, string name) =>
        line.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null
            ? value
            : throw new FormatException($"The request {Field} needs the fields key, destination and bytes.");
}

/// <summary>
/// Stores the message that undoes a program's call. The program writes the proof on its own connection, so that its own
/// rollbacks undo that too.
/// </summary>
internal sealed class CompensationRequests(CcrRuntime ccr, SentMessages sent, OpenAttempts attempts)
{
    private const string Stored = "stored", NotMade = "The call was not made.";

    private readonly Lock _lock = new();
    private readonly HashSet<string> _usedKeys = [];
    private readonly Queue<string> _oldestFirst = [];

    /// <summary>Reads the body, and returns the only reply.</summary>
    public static async Task<ControlReply> AnswerAsync(
        CcrRuntime ccr, CompensationLine line, LineReader lines, CancellationToken stop)
    {
        try
        {
            using MemoryBudget.Share share = MemoryBudget.OfProcess.NewShare();
            if (!share.TryResize(line.Bytes))
            {
                throw new InvalidOperationException(share.Budget.WhyRejected("a message"));
            }

            byte[] body = await lines.ReadBytesAsync(line.Bytes).WaitAsync(SidecarLimits.Handshake, stop);
            CompensationRequests requests = ccr.Setup.Container!.GetService<CompensationRequests>()
                ?? throw new InvalidOperationException("Set Sidecar:Messages to the name of a database.");
            await requests.StoreAsync(line, body);
            return new(Stored);
        }
        catch (Exception e)
        {
            string why = e is OperationCanceledException ? Attempt.NotOpen : TransientErrors.MessageOf(e);
            return new(ControlReply.Failed) { Error = $"{NotMade} {why}" };
        }
    }

    private async Task StoreAsync(CompensationLine line, byte[] body)
    {
        OutboxMessage undo = new(line.Destination, body) { Id = line.Key };
        (string headers, string target) =
            (Outbox.Check(undo), ccr.Setup.Code.Routes.TargetOfCompensation(line.Destination));
        MessageDelivery.PathOf(line.Destination);
        Attempt attempt = attempts.Find(line.Token) ?? throw new InvalidOperationException(Attempt.NotOpen);
        await attempt.UseAsync(async () =>
        {
            string database = ccr.Setup.Code.Outbox!.Database;
            LentSession session = await LentSession.OpenAsync(ccr, database, attempt.Closing);
            if (!session.Messages!.HasBegunCall(line.Key) || !TryUse(line.Key))
            {
                throw new InvalidOperationException(
                    "Its key must be a new result of ccr.begin_call(), from a connection to the database "
                    + $"{database} that has joined this transaction.");
            }

            try
            {
                await sent.Parts.Jobs!.Compensations
                    .StoreAsync(ccr, TransactionContext.Locate().Join()!, undo, headers, target, attempt.Closing);
            }
            catch (Exception e)
            {
                attempt.LastError = e; // it decides whether the work runs again
                throw;
            }
        });
    }

    /// <summary>A second message with the same key would find its proof deleted, and undo a committed call.</summary>
    private bool TryUse(string key)
    {
        lock (_lock)
        {
            if (!_usedKeys.Add(key))
            {
                return false;
            }

            _oldestFirst.Enqueue(key);
            if (_oldestFirst.Count > SidecarLimits.EndedTokens)
            {
                _usedKeys.Remove(_oldestFirst.Dequeue());
            }

            return true;
        }
    }
}
