using Etcdserverpb;

namespace Ccr.Clustering;

/// <content>Chooses the member, and never one that belongs to another etcd than most URLs do.</content>
internal sealed partial class EtcdClient
{
    private readonly Lock _lock = new();
    private readonly EtcdMember?[] _members = new EtcdMember?[options.Etcd.Count];
    private readonly string?[] _objections = new string?[options.Etcd.Count];
    private int _next;
    private bool _isDisposed;
    private ulong? _clusterId;

    public IReadOnlyList<string> Strays => [.. _objections.OfType<string>()];

    private int Urls => _members.Length;

    public void Survey()
    {
        if (Urls > 1)
        {
            Vote(null);
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
        }

        Array.ForEach(_members, member => member?.Dispose());
    }

    private EtcdMember Current() => MemberAt(Volatile.Read(ref _next));

    private EtcdMember MemberAt(int index)
    {
        lock (_lock)
        {
            return _isDisposed ? throw new EtcdException(EtcdError.Unreachable, "The connection to etcd is closed.")
                : _members[index] ??= new EtcdMember(options.Etcd[index], options);
        }
    }

    /// <summary>A server that was replaced between two requests has had an election, or has another ID.</summary>
    /// <exception cref="EtcdException">The member is not known to be of the right etcd.</exception>
    private void Admit(EtcdMember member, ResponseHeader? latest = null)
    {
        if (Urls == 1 || (member.Admitted is { } known && known.ClusterId == _clusterId
            && (latest is null || (latest.ClusterId == known.ClusterId && latest.RaftTerm <= known.Term))))
        {
            return;
        }

        MemberAnswer answer = Ask(member);
        MemberAnswer? winner = answer.ClusterId == _clusterId && answer.CouldFill(Urls) ? answer : Vote(answer);
        int index = options.Etcd.IndexOf(member.Url);
        if (winner?.IsWith(answer) != true)
        {
            throw Leave(member, new(EtcdError.Stray, _objections[index] = EtcdVote.ObjectionTo(member.Url, winner)));
        }

        if (latest is not null && latest.ClusterId != answer.ClusterId)
        {
            throw Leave(member, new(EtcdError.Unreachable, $"etcd at {member.Url} was replaced during a request."));
        }

        (member.Admitted, _objections[index]) = (answer, null);
    }

    private MemberAnswer Ask(EtcdMember member)
    {
        TxnRequest origin = new() { Success = { Ops.Get(new ClusterKeys(options.Name).Origin) } };
        TxnResponse read = Send(member, (to, call) => new KV.KVClient(to).Txn(origin, call));
        MemberListResponse? list = Send(member, (to, call) => EtcdMember.UnlessDenied(
            () => new Cluster.ClusterClient(to).MemberList(new MemberListRequest(), call)));
        return new MemberAnswer(
            member.Url, read.Header.ClusterId, read.Header.MemberId, read.Header.RaftTerm,
            list?.Members.Select(one => one.ID).ToArray(), read.Text(0) is not null);
    }

    /// <summary>Asks all URLs. With an answer that waits for the result, it ends as soon as most agree.</summary>
    private MemberAnswer? Vote(MemberAnswer? waiting)
    {
        List<MemberAnswer> answers = waiting is null ? [] : [waiting];
        List<Task<MemberAnswer?>> asked =
        [
            .. Enumerable.Range(0, Urls).Where(index => options.Etcd[index] != waiting?.Url)
                .Select(index => Task.Factory.StartNew(
                    () => TryAsk(index), default, TaskCreationOptions.LongRunning, TaskScheduler.Default)),
        ];
        while (asked.Count > 0 && (waiting is null || EtcdVote.Majority(answers, Urls) is null))
        {
            int first = Task.WaitAny([.. asked]);
            answers.AddRange(asked[first].Result is { } answer ? [answer] : []);
            asked.RemoveAt(first);
        }

        lock (_lock)
        {
            MemberAnswer? winner = EtcdVote.Winner(answers, Urls, _clusterId);
            _clusterId = winner?.ClusterId ?? _clusterId;

            // Without a winner, answers that contradict each other are reported all the same.
            foreach (MemberAnswer one in answers)
            {
                bool agrees = winner is null ? answers.All(one.IsWith) : one.IsWith(winner);
                _objections[options.Etcd.IndexOf(one.Url)] = agrees ? null : EtcdVote.ObjectionTo(one.Url, winner);
            }

            return winner;
        }
    }

    private MemberAnswer? TryAsk(int index)
    {
        try
        {
            return Ask(MemberAt(index));
        }
        catch (EtcdException)
        {
            return null;
        }
    }

    /// <summary>That ends the member's other calls and its watch, with the same reason.</summary>
    private EtcdException Leave(EtcdMember member, EtcdException failure)
    {
        lock (_lock)
        {
            if (failure.Error is EtcdError.LeaseExpired or EtcdError.OverQuota or EtcdError.TooLarge)
            {
                return failure;
            }

            if (member.Failure is { } first)
            {
                return new EtcdException(first.Error, first.Message, first.InnerException);
            }

            int index = options.Etcd.IndexOf(member.Url);
            (member.Failure, _members[index]) = (failure, null);
            if (index == _next)
            {
                _next = (index + 1) % Urls;
                _timeoutMs = failure.Error == EtcdError.Slow ? Math.Min(_timeoutMs * 3 / 2, TimeoutMsMax) : _timeoutMs;
            }
        }

        member.Dispose();
        return failure;
    }
}
