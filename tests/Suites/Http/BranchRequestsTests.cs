using Ccr.Protocol.Messages;

namespace Ccr.Http.Tests;

/// <summary>What a service keeps of the requests of a branch, and for how long.</summary>
public sealed class BranchRequestsTests
{
    private readonly AnswerSpace _space = new();
    private readonly BranchRequests _requests;

    public BranchRequestsTests() => _requests = new BranchRequests(_space);

    [Fact]
    public void An_answer_is_kept_until_its_caller_has_it()
    {
        KeptAnswer answer = Answer(1_000);
        BranchRequests.Run first = Enter(number: 1, answered: 0, isFirst: true);
        _requests.Ended(first, null, answer);
        Assert.Same(answer, Enter(number: 1, answered: 0, isFirst: false).Answer);
        Assert.Equal(answer.Octets, _space.Taken);

        Enter(number: 2, answered: 1, isFirst: true);

        Assert.Equal(0, _space.Taken);
        Assert.Null(Enter(number: 1, answered: 0, isFirst: false).Answer); // late, and not done again
    }

    [Fact]
    public void Nothing_is_kept_of_a_branch_that_is_over()
    {
        BranchRequests.Run early = Enter(number: 1, answered: 0, isFirst: true);
        BranchRequests.Run late = Enter(number: 2, answered: 0, isFirst: true);
        _requests.Ended(early, null, Answer(1_000));
        _requests.Over();
        _requests.Ended(late, null, Answer(1_000));
        Assert.Equal(0, _space.Taken);
    }

    [Fact]
    public void Answers_of_all_branches_together_have_a_limit()
    {
        int count = (int)(AnswerSpace.OctetsMax / Answer(AnswerSpace.AnswerOctetsMax).Octets) + 10;
        for (int number = 1; number <= count; number++)
        {
            _requests.Ended(Enter(number, 0, isFirst: true), null, Answer(AnswerSpace.AnswerOctetsMax));
        }

        Assert.InRange(_space.Taken, AnswerSpace.OctetsMax - (2 * AnswerSpace.AnswerOctetsMax), AnswerSpace.OctetsMax);
        Assert.Null(Enter(count, 0, isFirst: false).Answer);
    }

    [Fact]
    public void Requests_that_nobody_takes_the_answers_of_have_a_limit()
    {
        RequestNumber next = new(Caller: 7, Number: 0, Answered: 0);
        while (_requests.Enter(next = next with { Number = next.Number + 1 }, default, out _) is not null)
        {
            Assert.InRange(next.Number, 1, BranchRequests.KnownMax);
        }
    }

    private static KeptAnswer Answer(int octets) => new(200, [], [], new byte[octets]);

    private BranchRequests.Run Enter(long number, long answered, bool isFirst)
    {
        BranchRequests.Run? run = _requests.Enter(new RequestNumber(7, number, answered), default, out bool first);
        Assert.Equal(isFirst, first);
        return run!;
    }
}
