using System.Text;
using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;
using Ccr.Storage.Tests.Files.Support;

namespace Ccr.Storage.Tests.Files.Model;

/// <summary>
/// Transactions append to two files, under failed flushes, kills, power failures, a second crash during recovery,
/// damaged and missing records, and a state directory from an earlier time. After a reboot, each has the outcome that
/// its manager was told, or was reported as damage. Only lost records may cause such a report.
/// </summary>
[Trait("Category", "Long")]
public sealed class DiskModelTests : IDisposable
{
    private readonly CachedDisk _disk = new();
    private readonly Workbench _bench;
    private readonly HashSet<string> _seen = [];
    private Random _random = null!;

    public DiskModelTests() => _bench = new Workbench { Writer = _disk };

    public void Dispose() => _bench.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Each_outcome_is_on_the_disk_after_a_reboot_or_is_reported_as_damage(int seed)
    {
        _random = new Random(TestSeed.Of(seed));
        for (int round = 0; round < 120; round++)
        {
            await RoundAsync(round);
        }

        Assert.Superset(new HashSet<string> { "Committed", "RolledBack", "Hazard", "second crash" }, _seen);
    }

    private async Task RoundAsync(int round)
    {
        string old = new('o', 5_000), line = new('n', _random.GetItems([10, 9_000, 70_000], 1)[0]);
        _disk.Put(_bench, "a", old);
        _disk.Put(_bench, "b", old);
        await _bench.OpenAsync();
        (StateCopy earlier, JournalPosition start) = (new(_bench), _bench.Store.Starts[0]);
        AtomicActionId action = _bench.Begin();
        await _bench.Do(action, "a", new AppendFile(Encoding.UTF8.GetBytes(line)));
        await _bench.Do(action, "b", new AppendFile(Encoding.UTF8.GetBytes(line)));
        bool isOnePhase = _random.Next(2) == 0;
        Assert.True(isOnePhase || _bench.Prepare(action) == BranchAnswer.Ready);

        _disk.FailsOnce = _random.Next(4) == 0;
        Crash(() => isOnePhase ? _bench.CommitOnePhase(action) : _bench.Commit(action), earlier);
        _disk.FailsOnce = false;
        string loss = LoseRecords(earlier);
        if (_random.Next(2) == 0)
        {
            await CrashInRecoveryAsync(isOnePhase ? null : action);
        }

        await _bench.OpenAsync();
        DoneOutcome outcome = isOnePhase ? OutcomeOfDecision(start) : _bench.Commit(action).Outcome;
        _bench.Store.ForgetBranch(action, Workbench.Branch());
        _bench.Store.Dispose();
        _disk.Reboot(_bench, _random);
        _seen.Add($"{outcome}");
        string wanted = outcome == DoneOutcome.Committed ? old + line : old;
        Assert.True(
            outcome is DoneOutcome.Hazard or DoneOutcome.Mix
                ? loss != "none"
                : _bench["a"] == wanted && _bench["b"] == wanted,
            $"Round {round}: {outcome}, one phase: {isOnePhase}, {line.Length} bytes, loss: {loss}.");
    }

    /// <summary>The answer is always lost. A power failure may take the notes back to their last flush.</summary>
    private void Crash(Func<BranchAnswer> order, StateCopy? flushed)
    {
        int points = _random.Next(14);
        if (_bench.KillAt(_ => points-- == 0, order) is not null)
        {
            _bench.Kill();
        }

        if (_random.Next(3) == 0)
        {
            _disk.Reboot(_bench, _random);
            (_random.Next(2) == 0 ? flushed : null)?.PutNotesBack();
        }
    }

    private async Task CrashInRecoveryAsync(AtomicActionId? prepared)
    {
        _seen.Add("second crash");
        if (prepared is not null)
        {
            await _bench.OpenAsync();
            Crash(() => _bench.Commit(prepared), flushed: null);
            return;
        }

        int points = _random.Next(8);
        _bench.Fault = _ =>
        {
            if (points-- == 0)
            {
                throw new OperationCanceledException();
            }
        };
        Assert.True(await Record.ExceptionAsync(() => _bench.OpenAsync()) is null or OperationCanceledException);
        _bench.Fault = _ => { };
        _bench.Store.Dispose();
        _disk.Reboot(_bench, _random);
    }

    /// <summary>
    /// Nothing can show a loss of the last records if the notes of the same moment are lost too (SEM-24). So that is
    /// left out.
    /// </summary>
    private string LoseRecords(StateCopy earlier)
    {
        string loss = _random.Next(2) == 0 ? "" : _random.GetItems(["bit", "image", "journal", "state", "older"], 1)[0];
        switch (loss)
        {
            case "bit" when !earlier.HasSameNotes:
                StateCopy.Damage(_bench, -_random.Next(2));
                break;
            case "older" when !earlier.HasSameNotes:
                earlier.PutBack();
                break;
            case "image":
                Array.ForEach(_bench.StateFiles("image-"), name => File.Delete(Path.Combine(_bench.State, name)));
                break;
            case "journal" or "state":
                Directory.Delete(Path.Combine(_bench.State, loss == "state" ? "" : loss), recursive: true);
                break;
            default:
                return "none";
        }

        return loss;
    }

    /// <summary>What a manager concludes from the Server's report.</summary>
    private DoneOutcome OutcomeOfDecision(JournalPosition start) => _bench.Store.Found().SingleOrDefault() switch
    {
        { Damage: null } => DoneOutcome.Committed,
        null when _bench.Store.Starts.Any(whole => whole.Start == start.Start) => DoneOutcome.RolledBack,
        _ => DoneOutcome.Hazard,
    };
}
