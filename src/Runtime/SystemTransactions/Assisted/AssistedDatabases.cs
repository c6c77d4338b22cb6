using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// The databases that scopes in assisted mode work in together. For all scopes that have prepared, one asks what is
/// prepared, and has one of the databases decide where it may (ADR 0012). Every second one looks whether those that
/// were decided so are committed: a driver's word is no confirmation (SEM-10).
/// </summary>
internal sealed class AssistedDatabases : IDisposable
{
    /// <summary>So long after a scope somebody looks what became of it, and of those that ended meanwhile.</summary>
    private static readonly TimeSpan LookAfter = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time;
    private readonly LineLog _log;
    private readonly PreparedQuery[] _questions;
    private readonly PreparedQuery? _decider;
    private readonly Batcher<AssistedVote> _rounds;
    private readonly AssistedVote _looking = new(Guid.Empty, connections: null, isDecidedHere: false);
    private readonly Lock _lock = new();
    private List<DecidedScope> _ended = [];
    private ITimer? _look;

    public AssistedDatabases(IReadOnlyList<XaDatabase> databases, TimeProvider time, LineLog log)
    {
        _time = time;
        _log = log;
        Name = NameOf(databases);
        Decider = databases.Count < 2 ? null : databases.FirstOrDefault(
            decider => databases.All(one => one == decider || one.LetsDecide(decider)));
        _questions = [.. databases.Select(d => new PreparedQuery(d, time))];
        _decider = _questions.FirstOrDefault(q => q.Database == Decider?.Name);
        _rounds = new Batcher<AssistedVote>(Serve, time);
    }

    /// <summary>Their names.</summary>
    public string Name { get; }

    /// <summary>The one that decides for all others; null: the manager's log does.</summary>
    public XaDatabase? Decider { get; }

    /// <summary>True while so many scopes end that more threads would only be in their way.</summary>
    public bool IsCrowded => _rounds.Company > 2 * Environment.ProcessorCount;

    public static string NameOf(IEnumerable<XaDatabase> databases) => string.Join(' ', databases.Select(d => d.Name));

    /// <summary>Returns when the databases were asked, and one has decided where it may.</summary>
    public void Ask(AssistedVote vote) => _rounds.Join(vote);

    /// <summary>The drivers have had their second phase, and ought to have committed.</summary>
    public void HasEnded(DecidedScope scope)
    {
        lock (_lock)
        {
            _ended.Add(scope);
            _look ??= _time.CreateTimer(static own => ((AssistedDatabases)own!).Look(), this, LookAfter,
                Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>No scope is left. Looks for the last time, and closes the connections.</summary>
    public void Dispose()
    {
        Look();
        Array.ForEach(_questions, one => one.Dispose());
    }

    private void Look()
    {
        bool hasEnded;
        lock (_lock)
        {
            _look?.Dispose();
            _look = null;
            hasEnded = _ended.Count > 0;
        }

        try
        {
            if (hasEnded)
            {
                _rounds.Join(_looking); // no two threads use the connections at a time
            }
        }
        catch (Exception e)
        {
            _log.Warn($"It is unknown whether the last scopes over {Name} are committed in all databases. {e.Message}");
        }
    }

    private void Serve(IReadOnlyList<AssistedVote> votes)
    {
        if (votes.Contains(_looking))
        {
            LookAtEnded();
            votes = [.. votes.Where(vote => vote != _looking)];
        }

        if (votes.Count > 0)
        {
            Serve(new AssistedRound(votes));
        }
    }

    /// <summary>The databases are asked side by side; the one that decides commits when all have answered.</summary>
    private void Serve(AssistedRound round)
    {
        PreparedQuery? decider = round.Votes.Any(vote => vote.IsDecidedHere) ? _decider : null;
        bool isProposed = decider is not null && IsAsked(decider, round, static (q, one) => q.Propose(one));
        bool all = isProposed || decider is null;
        PreparedQuery[] others = [.. _questions.Where(question => question != decider)];
        Array.ForEach(others[1..], question => question.AskAhead());
        foreach (PreparedQuery question in others)
        {
            all &= IsAsked(question, round, static (q, one) => q.Ask(one));
        }

        if (isProposed && all)
        {
            all = IsAsked(decider!, round, static (question, one) => question.Decide(one));
        }
        else if (isProposed)
        {
            decider!.Withdraw();
        }

        foreach (AssistedVote vote in all ? round.Votes : [])
        {
            vote.Judge();
        }
    }

    private void LookAtEnded()
    {
        List<DecidedScope> ended;
        lock (_lock)
        {
            (ended, _ended) = (_ended, []);
        }

        foreach (PreparedQuery question in _questions)
        {
            try
            {
                (Dictionary<ulong, TransactionFate> open, int timeline) =
                    question.FindOpen(ended.SelectMany(scope => scope.NumbersAt(question.Database)));
                ended.ForEach(scope => scope.IsNotCommitted(question.Database, open, timeline));
            }
            catch (Exception)
            {
                ended.ForEach(scope => scope.LeaveAt(question.Database)); // it could not be asked
            }
        }

        ended.ForEach(scope => scope.IsOver());
    }

    /// <summary>False when it could not be asked: nobody commits then.</summary>
    private static bool IsAsked(
        PreparedQuery question, AssistedRound round, Action<PreparedQuery, AssistedRound> ask)
    {
        try
        {
            ask(question, round);
            return true;
        }
        catch (Exception e)
        {
            foreach (AssistedVote vote in round.Votes)
            {
                vote.Refuse(ErrorMessages.CannotVerify(question.Database, e.Message));
            }

            return false;
        }
    }
}
