using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Client.Waits;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Databases.Contracts.Standbys;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Proofs;

/// <summary>
/// Lets callers and services hold each other's open proofs, for an application without a second server (ADR 0046). A
/// proof travels in the transaction that it covers. A caller brings it back in an empty transaction with each service.
/// There both sides name the proofs that they hold for others, and as settled ones those that need no holder any more.
/// </summary>
internal sealed class ProofExchange(ProofKeeper keeper, string[] services)
{
    private const int KeysMax = 256, ReviewGapMs = 4_000, RememberedMs = 60_000;

    /// <summary>
    /// A service of release 0.7.0 never answers. It is asked so often for the proofs of a promoted server.
    /// </summary>
    private const int UnansweredMax = 3;

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<long, TaskCompletionSource<CommitProof[]>> _questions = [];
    private readonly ConcurrentDictionary<CommitProof, long> _offeredAtMs = [], _endedAtMs = [];
    private readonly HeldProofs _held = new(keeper);
    private readonly Dictionary<string, int> _toAsk = [];
    private volatile bool _isUnanswered, _mustReview;
    private CommitProof[] _relayed = [];
    private string? _askedFor;
    private long _reviewAtMs;

    /// <summary>
    /// The open proofs that partners have shown lately. Some may be about this application's databases.
    /// </summary>
    public IEnumerable<Guid> Offered => Recent(_offeredAtMs).Where(one => !HasEnded(one)).Select(one => one.Key);

    private TimeProvider Time => keeper.Client.Time;

    /// <summary>After a partner has not answered, no commit waits until one has.</summary>
    public async Task StoreAsync(ProofChannel partners, CommitProof proof)
    {
        _mustReview |= partners.Branch is null;
        Task<CommitProof[]?> asking = AskAsync(partners, ProofPurpose.Store, [proof]);
        if (!_isUnanswered)
        {
            _isUnanswered = await asking.ConfigureAwait(false) is null;
        }
    }

    /// <summary>
    /// The root passes the notes of one service on to the others, because it may have no database itself.
    /// </summary>
    public void Receive(ProofChannel channel, long question, ProofNote note)
    {
        CommitProof[] proofs = [.. note.Keys.Take(KeysMax).Select(one => one.Key)
            .Where(key => CommitProof.PrefixOf(key) == CommitProof.ProofPrefix).Select(CommitProof.OfKey)];
        bool isRoot = channel.Branch is null;
        if (isRoot && note.Purpose is ProofPurpose.Store or ProofPurpose.Stored)
        {
            _mustReview = true;
            channel.Send(question, note);
        }

        if (_questions.TryGetValue(question, out TaskCompletionSource<CommitProof[]>? own))
        {
            if (note.Purpose is ProofPurpose.Stored or ProofPurpose.Reviewed)
            {
                _isUnanswered = false;
                own.TrySetResult(proofs);
            }
        }
        else if (note.Purpose is ProofPurpose.Store or ProofPurpose.Review)
        {
            _ = DetachedTask.Run(() => AnswerAsync(channel, question, note.Purpose, proofs));
        }
    }

    /// <summary>These rows of this application's databases are settled, or their loss is recorded.</summary>
    public void TakeVerdicts(IEnumerable<Guid> keys)
    {
        foreach (CommitProof proof in keys.Select(CommitProof.OfKey).Where(_offeredAtMs.ContainsKey))
        {
            _endedAtMs[proof with { Kind = ProofKind.Settled }] = Time.NowMs();
        }
    }

    /// <summary>
    /// Asks the services while a proof is open, and once for each server that may have been promoted.
    /// </summary>
    public async Task ReviewAsync(CancellationToken stop)
    {
        if (services is [] || Time.NowMs() < _reviewAtMs)
        {
            return;
        }

        if (await keeper.UnprovedServersAsync().ConfigureAwait(false) is [_, ..] servers && servers != _askedFor)
        {
            _askedFor = servers;
            Array.ForEach(services, service => _toAsk[service] = UnansweredMax);
        }

        if (!_mustReview && _toAsk.Count == 0 && _relayed is [] && !keeper.HoldsOpenProofsOfOthers)
        {
            return;
        }

        (_mustReview, _reviewAtMs) = (false, Time.NowMs() + ReviewGapMs);
        CommitProof[] own = await ReviewedAsync([], stop).ConfigureAwait(false);
        CommitProof[]?[] answers = await Task.WhenAll(
            services.Select(service => AskServiceAsync(service, [.. own.Union(_relayed)], stop))).ConfigureAwait(false);
        CommitProof[] answered = [.. answers.SelectMany(one => one ?? []).Distinct()];
        await ReviewedAsync(answered, stop).ConfigureAwait(false);
        _relayed = [.. answered.Where(one => one.Kind != ProofKind.Settled)
            .Union(answers.Contains(null) ? _relayed.Where(one => !HasEnded(one)) : [])];
        keeper.ReadAgain();
    }

    private static ProofNote NoteOf(ProofPurpose purpose, IEnumerable<CommitProof> proofs) =>
        new(purpose, [.. proofs.Take(KeysMax).Select(one => new ProofKey(one.Key))]);

    private async Task<CommitProof[]?> AskServiceAsync(string service, CommitProof[] proofs, CancellationToken stop)
    {
        try
        {
            using Deadline enough = new(2 * AnswerTimeout, Time, stop);
            AtomicAction empty =
                await keeper.Client.TransOpenAsync([service], null, enough.Token).ConfigureAwait(false);
            await using (empty.ConfigureAwait(false))
            {
                CommitProof[]? answer = ProofChannel.Of(empty, null) is { } channel
                    ? await AskAsync(channel, ProofPurpose.Review, proofs).ConfigureAwait(false)
                    : null;
                lock (_toAsk)
                {
                    if (_toAsk.Remove(service, out int left) && answer is null && left > 1)
                    {
                        _toAsk[service] = left - 1;
                    }
                }

                await empty.CommitAsync(enough.Token).ConfigureAwait(false);
                return answer;
            }
        }
        catch (Exception e) when (e is CcrException or IOException or OperationCanceledException)
        {
            return null; // the service or the manager is down
        }
    }

    private async Task<CommitProof[]?> AskAsync(ProofChannel channel, ProofPurpose purpose, CommitProof[] proofs)
    {
        long question = Random.Shared.NextInt64();
        Task<CommitProof[]> answer =
            (_questions[question] = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        channel.Send(question, NoteOf(purpose, proofs));
        await ((Task)answer.WaitAsync(AnswerTimeout, Time)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _questions.TryRemove(question, out _);
        return answer.IsCompleted ? await answer.ConfigureAwait(false) : null;
    }

    private async Task AnswerAsync(ProofChannel channel, long question, ProofPurpose purpose, CommitProof[] proofs)
    {
        if (purpose == ProofPurpose.Review)
        {
            CommitProof[] own = await ReviewedAsync(proofs, CancellationToken.None).ConfigureAwait(false);
            channel.Send(question, NoteOf(ProofPurpose.Reviewed, own));
        }
        else if (await _held.AddAsync([.. proofs.Where(one => !keeper.IsClaimed(one))]).ConfigureAwait(false))
        {
            keeper.ReadAgain();
            channel.Send(question, NoteOf(ProofPurpose.Stored, []));
        }
    }

    /// <summary>Takes a partner's list, and returns this side's.</summary>
    private async Task<CommitProof[]> ReviewedAsync(CommitProof[] proofs, CancellationToken cancel)
    {
        foreach (CommitProof proof in proofs)
        {
            if (proof.Kind != ProofKind.Settled)
            {
                _offeredAtMs[proof] = Time.NowMs();
            }
            else
            {
                _endedAtMs.TryAdd(proof, Time.NowMs());
            }
        }

        CommitProof[] held = await _held.ReadAsync(HasEnded, cancel).ConfigureAwait(false);
        return [.. Recent(_endedAtMs).OrderByDescending(one => one.Number).Take(KeysMax / 2), .. held];
    }

    private bool HasEnded(CommitProof proof) => _endedAtMs.Any(one =>
        (one.Key.Subject, one.Key.Writer) == (proof.Subject, proof.Writer) && one.Key.Number >= proof.Number);

    private CommitProof[] Recent(ConcurrentDictionary<CommitProof, long> proofs)
    {
        foreach (KeyValuePair<CommitProof, long> old in proofs.Where(one => Time.NowMs() - one.Value > RememberedMs))
        {
            proofs.TryRemove(old);
        }

        return [.. proofs.Keys];
    }
}
