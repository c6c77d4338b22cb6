using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;
using Microsoft.Win32.SafeHandles;
using static Ccr.Resources.Files.Tests.Support.Workbench;

namespace Ccr.Resources.Files.Tests.Model;

/// <summary>The manager's orders, with write errors and kills, and the comparison of the disk with the model.</summary>
internal sealed partial class ModelRun
{
    private async Task FinishAsync(ModelTransaction one, bool whileOneWaits = false)
    {
        while (_model.Open.Contains(one))
        {
            await AdvanceAsync(one, whileOneWaits);
        }
    }

    /// <summary>Gives a transaction its next order.</summary>
    private async Task AdvanceAsync(ModelTransaction one, bool whileOneWaits = false)
    {
        int pick = _random.Next(8);
        bool mayFail = !whileOneWaits && _random.Next(3) == 0;
        if (pick < 2)
        {
            Note(one, "rollback");
            Assert.Equal(BranchAnswer.RolledBack, _bench.Rollback(one.Id));
            _model.End(one, commits: false);
        }
        else if (one.Unsent.Count > 0)
        {
            Note(one, "vote within a call");
            Assert.Equal(AnswerKind.Refused, _bench.Prepare(one.Id).Kind);
            _model.End(one, commits: false);
        }
        else
        {
            await (one.IsPrepared ? CommitAsync(one, mayFail)
                : pick < 4 ? CommitAloneAsync(one, mayFail)
                : PrepareAsync(one, mayFail));
        }

        CompareDisk();
    }

    private async Task PrepareAsync(ModelTransaction one, bool mayFail)
    {
        (BranchAnswer? answer, bool hasFailed) = await OrderAsync(
            one, "prepare", mayFail, () => _bench.Prepare(one.Id));
        AnswerKind vote = _model.ChangedBy(one).Any() ? AnswerKind.Ready : AnswerKind.NoChange;
        if (answer is null)
        {
            Assert.Equal(BranchAnswer.RolledBack, _bench.Rollback(one.Id));
        }
        else
        {
            Assert.Equal(hasFailed ? AnswerKind.Refused : vote, answer.Kind);
        }

        one.IsPrepared = answer == BranchAnswer.Ready;
        if (!one.IsPrepared)
        {
            _model.End(one, commits: false);
        }
    }

    /// <summary>A transaction that has voted commits, whatever has happened since.</summary>
    private async Task CommitAsync(ModelTransaction one, bool mayFail)
    {
        (BranchAnswer? answer, _) = await OrderAsync(one, "commit", mayFail, () => _bench.Commit(one.Id));
        Assert.Equal(BranchAnswer.Committed, answer is null or { Refusal: not null } ? _bench.Commit(one.Id) : answer);
        _model.End(one, commits: true);
    }

    /// <summary>After a failure, either outcome is right, if the Server reports the one that is on the disk.</summary>
    private async Task CommitAloneAsync(ModelTransaction one, bool mayFail)
    {
        (BranchAnswer? answer, bool hasFailed) = await OrderAsync(
            one, "one phase", mayFail, () => _bench.Store.CommitOnePhase(one.Id, Branch(), Manager));
        answer ??= _bench.Rollback(one.Id);
        Assert.Equal(AnswerKind.Done, answer.Kind);
        Assert.True(answer.Outcome == DoneOutcome.Committed || (hasFailed && answer.Outcome == DoneOutcome.RolledBack));
        _bench.Store.ForgetBranch(one.Id, Branch());
        _model.End(one, answer.Outcome == DoneOutcome.Committed);
    }

    /// <summary>
    /// Gives an order, which may meet a write error or a kill between two steps on the disk. A kill is an exception
    /// that the store does not catch. The answer is null if the Server had to be started again.
    /// </summary>
    private async Task<(BranchAnswer? Answer, bool HasFailed)> OrderAsync(
        ModelTransaction one, string name, bool mayFail, Func<BranchAnswer> order)
    {
        int pointsLeft = mayFail ? _random.Next(name == "one phase" ? 16 : 8) : int.MaxValue;
        bool kills = _random.Next(2) == 0;
        Note(one, name);
        _bench.Fault = point =>
        {
            if (point != FaultPoint.LocksFreed && pointsLeft-- == 0)
            {
                _steps.Add($"at {point}");
                Note(one, $"{(kills ? "kill" : "error")} in {name}");
                throw kills ? new OperationCanceledException()
                    : point >= FaultPoint.ImageRemoved ? new ForceFailedException("Only a flush is left to fail.")
                    : new IOException("I/O error");
            }
        };
        BranchAnswer answer;
        try
        {
            answer = order();
        }
        catch (OperationCanceledException)
        {
            answer = BranchAnswer.Silent;
        }

        _bench.Fault = _ => { };
        if (answer == BranchAnswer.Silent)
        {
            _bench.Store.Dispose();
            await _bench.OpenAsync(storeOctetsMax: MemoryOctets);
            _model.Restart();
        }

        return (answer == BranchAnswer.Silent ? null : answer, pointsLeft < 0);
    }

    private void CompareDisk()
    {
        IEnumerable<string> files = Below(Directory.GetFiles(_bench.Root, "*", SearchOption.AllDirectories)).Where(
            path => !path.Contains(FilePath.OwnPrefix) || !_model.Open.Any(one => one.IsPrepared));
        Assert.Equal(_model.Files.Keys.Order(StringComparer.Ordinal), files.Order(StringComparer.Ordinal));
        foreach ((string path, byte[] content) in _model.Files)
        {
            using SafeFileHandle file = _bench.Open(path, Libc.OpenReadOnly);
            Assert.True(TreeModel.IsSame(content, Disk.ReadAll(file)), $"'{path}' differs");
        }

        // A rollback may take a directory with it that became empty while the transaction was prepared.
        HashSet<string> directories = Below(Directory.GetDirectories(_bench.Root, "*", SearchOption.AllDirectories));
        _model.Directories.IntersectWith(directories);
        Assert.Equal(
            _model.Directories.Union(_model.PreparedDirectories).Order(StringComparer.Ordinal),
            directories.Order(StringComparer.Ordinal));
    }

    private HashSet<string> Below(string[] paths) => [.. paths.Select(path => Path.GetRelativePath(_bench.Root, path))];
}
