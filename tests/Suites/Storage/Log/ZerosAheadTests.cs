using Ccr.AtomicActionLog.Recovery;
using Ccr.AtomicActionLog.Storage;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActionLog.Tests;

/// <summary>The log's file grows in steps of zeros, which no reader takes for damage.</summary>
public sealed class ZerosAheadTests : IDisposable
{
    private const int Limit = 64 << 20;
    private readonly Scratch _scratch = new();

    public void Dispose() => _scratch.Dispose();

    [Fact]
    public void Forces_do_not_lengthen_the_file_and_a_clean_stop_leaves_no_zeros()
    {
        using FasterAtomicActionLog log = OpenUsual();
        long atStart = Length();
        ForceEach(log, 100);
        Assert.Equal(atStart, Length());

        long used = log.UsedOctets;
        log.Dispose();
        Assert.Equal(LogGeometry.SectorAtOrAfter(used), Length());
    }

    [Fact]
    public void Each_force_is_in_the_files_wherever_in_its_page_it_ends()
    {
        LogGeometry tiny = new(1024, 1 << 20);
        using FasterAtomicActionLog log = FasterAtomicActionLog.Open(_scratch.Options(Limit, geometry: tiny));
        int filledExactly = 0;
        for (int number = 1; filledExactly < 3; number++)
        {
            log.Append(new Heuristic(
                Sample.Action(number), Sample.Branch(1), Decision.Commit, 5, new string('x', number % 97)));
            log.Force();
            filledExactly += log.UsedOctets % tiny.PageOctets == 0 ? 1 : 0;
            Assert.Equal(log.LastSequence, LogInspector.Read(_scratch.Log).Count(found => found.Damage is null));
        }
    }

    [Fact]
    public void A_reader_that_the_manager_overtakes_sees_no_hole()
    {
        using FasterAtomicActionLog log = OpenUsual();
        LogFiles files = new(_scratch.Log, new OvertakenDisk(() => ForceEach(log, 100))) { MayBeInUse = true };

        Assert.Equal(101, LogRecovery.Run(files, LogIdentityFile.Read(files)!).LastSequence);
    }

    private static void ForceEach(FasterAtomicActionLog log, int records)
    {
        for (int number = 1; number <= records; number++)
        {
            log.Append(Sample.Commit(number));
            log.Force();
        }
    }

    private FasterAtomicActionLog OpenUsual() =>
        FasterAtomicActionLog.Open(_scratch.Options(Limit, geometry: LogGeometry.For(Limit)));

    private long Length() => new FileInfo(new LogFiles(_scratch.Log).Segment(0)).Length;

    private sealed class OvertakenDisk(Action overtake) : FaultyDisk, IDisk
    {
        public Stream OpenRead(string path) =>
            new Overtaken(path, path.Contains("records.", StringComparison.Ordinal) ? overtake : null);
    }

    /// <summary>Lets the writer work after the first block was read.</summary>
    private sealed class Overtaken(string path, Action? overtake)
        : FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, 0)
    {
        private Action? _overtake = overtake;

        public override int Read(Span<byte> buffer)
        {
            int read = base.Read(buffer[..Math.Min(buffer.Length, 4096)]);
            Interlocked.Exchange(ref _overtake, null)?.Invoke();
            return read;
        }
    }
}
