using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol.Messages;

namespace Ccr.Http;

/// <summary>The requests of one branch that have been here before.</summary>
internal sealed class BranchRequests(AnswerSpace space)
{
    /// <summary>Requests and callers that are known at a time; callers that count theirs need a few.</summary>
    public const int KnownMax = 10_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<long, long> _answered = [];
    private readonly Dictionary<Key, Run> _runs = [];
    private readonly Dictionary<Key, SentResponse> _sent = [];
    private BranchContext? _workplace;
    private bool _isOver;

    private readonly record struct Key(long Caller, long Number, UInt128 Target);

    /// <summary>The service's links to other applications. Null unless its manager is embedded.</summary>
    public IServiceNetwork? Network { get; init; }

    /// <summary>False if earlier requests that were addressed to this branch have worked in another one.</summary>
    public bool TryWorkIn(BranchContext branch) =>
        (Interlocked.CompareExchange(ref _workplace, branch, null) ?? branch) == branch;

    /// <summary>
    /// A numbered request arrives: the first of its number works, later ones get its end. Null: too many are known.
    /// </summary>
    public Run? Enter(RequestNumber number, UInt128 target, out bool isFirst)
    {
        lock (_lock)
        {
            isFirst = false;
            bool isKnown = _answered.TryGetValue(number.Caller, out long answered);
            if (number.Answered > answered)
            {
                answered = number.Answered;
                if (isKnown)
                {
                    _answered[number.Caller] = answered;
                    Forget(number.Caller, answered);
                }
            }

            if (number.Number <= answered)
            {
                return Run.Over; // nobody waits for it
            }

            Key key = new(number.Caller, number.Number, target);
            if (_runs.TryGetValue(key, out Run? run))
            {
                return run;
            }

            if (_runs.Count + _answered.Count >= KnownMax)
            {
                return null;
            }

            _answered[number.Caller] = answered;
            _runs.Add(key, run = new Run());
            isFirst = true;
            return run;
        }
    }

    /// <summary>True when a request with this number has arrived, and its caller may still wait.</summary>
    public bool HasSeen(RequestNumber number)
    {
        lock (_lock)
        {
            return _runs.Keys.Any(key => key.Caller == number.Caller && key.Number == number.Number);
        }
    }

    public void Responds(RequestNumber number, SentResponse response)
    {
        lock (_lock)
        {
            Key key = new(number.Caller, number.Number, default);
            if (_sent.Remove(key) || _sent.Count < KnownMax)
            {
                _sent.Add(key, response);
            }
        }
    }

    public SentResponse? ResponseTo(RequestNumber number)
    {
        lock (_lock)
        {
            return _sent.TryGetValue(new(number.Caller, number.Number, default), out SentResponse sent) ? sent : null;
        }
    }

    /// <summary>The first one has ended: refused before it worked, or answered.</summary>
    public void Ended(Run run, Refusal? refused, IKeptAnswer? answer)
    {
        lock (_lock)
        {
            bool isKept = answer is not null && !_isOver && !run.IsForgotten && space.TryTake(answer.Octets);
            run.End(refused, isKept ? answer : null);
        }
    }

    /// <summary>The branch takes no request any more.</summary>
    public void Over()
    {
        lock (_lock)
        {
            _isOver = true;
            Forget(caller: null, long.MaxValue);
        }
    }

    /// <summary>Forgets the requests up to a number, of one caller or of all. Call it under the lock.</summary>
    private void Forget(long? caller, long last)
    {
        foreach ((Key key, _) in _sent)
        {
            _ = IsMeant(key) && _sent.Remove(key);
        }

        foreach ((Key key, Run run) in _runs)
        {
            if (IsMeant(key) && _runs.Remove(key))
            {
                run.IsForgotten = true;
                space.GiveBack(run.Answer?.Octets ?? 0);
            }
        }

        bool IsMeant(Key key) => (caller is null || key.Caller == caller) && key.Number <= last;
    }

    /// <summary>One request, however often it arrives.</summary>
    internal sealed class Run
    {
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>One whose answer nobody waits for.</summary>
        public static Run Over { get; } = OverBefore();

        /// <summary>Ends when the first one has ended.</summary>
        public Task Ended => _ended.Task;

        /// <summary>Why it was refused before it worked, or null.</summary>
        public Refusal? Refused { get; private set; }

        /// <summary>What it was answered; null where that was not kept.</summary>
        public IKeptAnswer? Answer { get; private set; }

        /// <summary>True once the request has got its turn.</summary>
        public bool HasBegun { get; set; }

        /// <summary>True if the request was cancelled while it waited for its turn, so a retry may run.</summary>
        public bool IsAbandoned => Ended.IsCompleted && !HasBegun && Refused is null;

        /// <summary>Its caller waits for no answer any more.</summary>
        public bool IsForgotten { get; set; }

        internal void End(Refusal? refused, IKeptAnswer? answer)
        {
            Refused = refused;
            Answer = answer;
            _ended.TrySetResult();
        }

        private static Run OverBefore()
        {
            Run run = new() { HasBegun = true };
            run.End(null, null);
            return run;
        }
    }
}
