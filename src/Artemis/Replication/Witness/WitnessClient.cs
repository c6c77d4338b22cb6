using Ccr.Common.Time;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// Sends the queries and claims of a primary or a backup to the witness. It believes only the register that the pairing
/// names: a reinstalled witness has forgotten who won.
/// </summary>
internal sealed class WitnessClient(CheckpointServerOptions options) : IAsyncDisposable
{
    private const string Replaced =
        "It was reinstalled after the two nodes paired, so it cannot tell which of them may continue.";

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan Again = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _asking = new(1);
    private (string Name, IWitness Witness)? _open;
    private volatile string? _failure;

    /// <summary>The last answer from any register, or null.</summary>
    internal WitnessAnswer? Latest { get; private set; }

    /// <summary>Why the witness could not decide a pairing now, according to the last call. Null if it could.</summary>
    internal StatusProblem? ProblemWith(Pairing pairing) =>
        (_failure ?? (Latest is { } answer && !pairing.IsDecidedBy(answer) ? Replaced : null)) is { } why
            ? new(StatusProblem.Witness, $"The witness {pairing.Witness} is unavailable: {why}")
            : Latest is null ? new(StatusProblem.Starting, $"The witness {pairing.Witness} has not responded yet.")
            : null;

    /// <summary>The winner of a pairing, or null if there is none yet.</summary>
    /// <exception cref="IOException">The witness has not answered; the message says why.</exception>
    internal Task<string?> AskAsync(Pairing pairing, CancellationToken cancellation) =>
        SendAsync(pairing, null, cancellation);

    /// <summary>Claims a pairing until the witness answers: a claim whose answer is lost may have won.</summary>
    /// <returns>The winner.</returns>
    internal async Task<string> ClaimAsync(
        Func<Pairing> pairing, ILogger notices, CancellationToken cancellation) =>
        (await AskUntilAnsweredAsync(pairing, options.Node, notices, cancellation).ConfigureAwait(false))!;

    /// <summary>
    /// Claims in the name of a node, or without one only asks, until the witness answers. The pairing is read for each
    /// attempt, because it may move to another register meanwhile.
    /// </summary>
    internal async Task<string?> AskUntilAnsweredAsync(
        Func<Pairing> current, string? node, ILogger notices, CancellationToken cancellation)
    {
        string? winner = null;
        bool hasTold = false;
        await Poll.UntilAsync(TryAskAsync, Again, options.Time, cancellation).ConfigureAwait(false);
        return winner;

        async ValueTask<bool> TryAskAsync()
        {
            Pairing pairing = current();
            try
            {
                if (ProblemWith(pairing) is not null)
                {
                    await AskAsync(pairing, cancellation).ConfigureAwait(false); // leave no claim in another register
                }

                winner = await SendAsync(pairing, node, cancellation).ConfigureAwait(false);
                return true;
            }
            catch (IOException failed)
            {
                if (!hasTold)
                {
                    hasTold = true;
                    notices.WaitingForWitness($"Waiting for the witness {pairing.Witness}: {failed.Message}");
                }

                return false;
            }
        }
    }

    /// <summary>Keeps <see cref="ProblemWith"/> up to date until it is cancelled.</summary>
    /// <param name="current">The pairing, if there is one.</param>
    /// <param name="probed">Called after each probe, with the winner if there is one.</param>
    /// <param name="cancellation">Ends it.</param>
    internal async Task ProbeAsync(
        Func<Pairing?> current, Action<Pairing, string?> probed, CancellationToken cancellation)
    {
        while (true)
        {
            if (current() is { } pairing)
            {
                try
                {
                    probed(pairing, await AskAsync(pairing, cancellation).ConfigureAwait(false));
                }
                catch (IOException)
                {
                    probed(pairing, null);
                }
            }

            await Task.Delay(Latest is null ? ProbeInterval / 4 : ProbeInterval, options.Time, cancellation)
                .ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _open?.Witness.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task<string?> SendAsync(Pairing pairing, string? node, CancellationToken cancellation)
    {
        await _asking.WaitAsync(cancellation).ConfigureAwait(false);
        using CancellationTokenSource timeout = new(AnswerTimeout, options.Time);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        WitnessAnswer answer;
        try
        {
            if (_open?.Name != pairing.Witness)
            {
                await DisposeAsync().ConfigureAwait(false);
                (_open, Latest) = (null, null);
                _open = (pairing.Witness, Witnesses.Open(options, pairing.Witness));
            }

            answer = await _open.Value.Witness.SendAsync(pairing.Id, node, limit.Token).ConfigureAwait(false);
            (Latest, _failure) = (answer, answer.Failure);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            _failure = e is IOException ? e.Message : $"No response within {AnswerTimeout.TotalSeconds:F0} s.";
            throw new IOException(_failure, e);
        }
        finally
        {
            _asking.Release();
        }

        return pairing.IsDecidedBy(answer) ? answer.Winner : throw new IOException(Replaced);
    }
}
