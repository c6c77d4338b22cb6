using System.Data.Common;
using System.Security.Cryptography;
using System.Text;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Messaging;

/// <summary>Why a received message was not handled.</summary>
/// <param name="Error">What was thrown.</param>
/// <param name="IsOutage">True if a database or Ccr is at fault, so that it is no attempt of the message.</param>
internal sealed record HandlingFailure(Exception Error, bool IsOutage)
{
    /// <summary>True if another attempt would repeat an effect outside the transaction.</summary>
    public bool IsFinal { get; init; }
}

/// <summary>Runs the handler of a received message in a transaction with the inbox, for any broker.</summary>
internal sealed class InboxRun
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    private readonly CcrRuntime _ccr;
    private readonly Inbox _inbox;
    private readonly string _consumer;
    private readonly CcrRunOptions _options;

    /// <exception cref="ArgumentException">The consumer's name is empty or too long.</exception>
    /// <exception cref="InvalidOperationException">The program has no inbox.</exception>
    public InboxRun(CcrRuntime ccr, string consumer, CcrRunOptions? options)
    {
        MessageLimits.CheckName(consumer, "consumer's name", nameof(consumer));
        (_ccr, _inbox, _consumer) = (ccr, ccr.Inbox, consumer);

        // The caller waits through an outage, with longer pauses, and reports it.
        _options = (options ?? CcrRunOptions.Default) with
        {
            ShouldRetry = (error, isTransient) =>
                !IsOutage(error) && (options?.ShouldRetry?.Invoke(error, isTransient) ?? isTransient),
        };
    }

    /// <summary>Returns null if the message has taken effect, now or earlier. It never throws.</summary>
    public async Task<HandlingFailure?> RunAsync(
        string id, Func<CancellationToken, Task> handle, CancellationToken cancellation)
    {
        bool hasBegun = false;
        try
        {
            await _ccr.RunAsync(
                async cancel =>
                {
                    hasBegun = false;
                    if (await _inbox.TryAddAsync(_consumer, Storable(id), cancel).ConfigureAwait(false))
                    {
                        hasBegun = true;
                        await handle(cancel).ConfigureAwait(false);
                    }
                },
                _options, cancellation).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (TransientErrors.HasEffectOutside(e))
        {
            return new(e, IsOutage: false) { IsFinal = true };
        }
        catch (Exception e)
        {
            return new(e, !hasBegun || IsOutage(e) || !await DoAllAnswerAsync(cancellation).ConfigureAwait(false));
        }
    }

    /// <summary>A broker may allow IDs that the inbox does not.</summary>
    private static string Storable(string id) =>
        Encoding.UTF8.GetByteCount(id) <= MessageLimits.NameBytes && !id.Contains('\0', StringComparison.Ordinal)
            ? id
            : $"sha256:{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(id)))}";

    /// <summary>After an unknown outcome, the next attempt learns it from the inbox.</summary>
    private static bool IsOutage(Exception error) =>
        TransientErrors.IsUnavailable(error) || TransientErrors.IsOverload(error)
        || TransientErrors.CausesOf(error).Any(cause => cause is CcrOutcomeUnknownException
            or TransactionInDoubtException or CcrManagerLostException or StandbyException
            || (cause is CcrException { IsTransient: true } && !TransientErrors.IsConflict(error)));

    /// <summary>A database that hangs, or refuses a login, causes errors that look like those of a handler.</summary>
    private async Task<bool> DoAllAnswerAsync(CancellationToken cancellation)
    {
        using Deadline late = new(ProbeTimeout, _ccr.Setup.Time, cancellation);
        Task all = Task.WhenAll(_ccr.Setup.Databases.Values.Select(ProbeAsync));
        await all.WaitAsync(late.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return all.IsCompletedSuccessfully;

        async Task ProbeAsync(XaDatabase database)
        {
            DbConnection connection = await database.Source.OpenConnectionAsync(late.Token).ConfigureAwait(false);
            await using (connection.ConfigureAwait(false))
            {
                // Not every engine of a one-phase database takes this statement.
                _ = database.Outcomes is null
                    ? await Sql.ExecuteAsync(connection, "SELECT 1", late.Token).ConfigureAwait(false)
                    : 0;
            }
        }
    }
}
