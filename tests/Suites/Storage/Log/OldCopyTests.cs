using Ccr.AtomicActionLog.Recovery;
using Ccr.AtomicActionLog.Storage;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActionLog.Tests;

/// <summary>
/// The rule by which an old copy of a log knows itself (SEM-6), in every order of what can happen to a node: it is
/// started, it writes, somebody sees it, its folder is copied, and at last the copy is started. The copy is old when
/// what was seen is no part of it, and never otherwise.
/// </summary>
public sealed class OldCopyTests
{
    private const int StepsMax = 8;
    private static readonly NodeName s_node = NodeName.Parse("tokyo");

    [Fact]
    public void A_copy_is_old_exactly_when_it_lacks_what_somebody_has_seen()
    {
        int old = 0, current = 0;
        foreach (Step[] steps in Orders())
        {
            Node node = new(steps);
            string? why = node.Copy!.StartAndJudge(node.Seen!);
            bool lacks = node.SeenEvents > node.CopiedEvents;

            Assert.True(why is not null == lacks, $"{string.Join(' ', steps)}: {why ?? "taken for the newest"}");
            _ = lacks ? old++ : current++;
        }

        Assert.True(old > 1_000 && current > 1_000, $"{old} old, {current} current");
    }

    /// <summary>The log that was never copied back goes on from whatever was seen of it.</summary>
    [Fact]
    public void The_newest_log_is_never_called_old()
    {
        foreach (Step[] steps in Orders())
        {
            Node node = new(steps);
            Assert.Null(node.Log.StartAndJudge(node.Seen!));
        }
    }

    // All orders in which the node was seen and copied, each at least once, up to so many steps.
    private static IEnumerable<Step[]> Orders()
    {
        for (int length = 3; length <= StepsMax; length++)
        {
            for (int order = 0; order < 1 << (2 * (length - 1)); order++)
            {
                int drawn = order;
                Step[] steps =
                    [Step.Start, .. Enumerable.Range(0, length - 1).Select(i => (Step)((drawn >> (2 * i)) & 3))];
                if (steps.Count(step => step == Step.Copy) == 1 && steps.Contains(Step.See))
                {
                    yield return steps;
                }
            }
        }
    }

    private enum Step
    {
        Start,
        Write,
        See,
        Copy,
    }

    /// <summary>A node that went through the steps; what was seen and copied is counted, by no rule of ours.</summary>
    private sealed class Node
    {
        private int _events;

        internal Node(Step[] steps)
        {
            foreach (Step step in steps)
            {
                _events += step is Step.Start or Step.Write ? 1 : 0;
                switch (step)
                {
                    case Step.Start:
                        Log.Start();
                        break;
                    case Step.Write:
                        Log.Write();
                        break;
                    case Step.See:
                        (Seen, SeenEvents) = (Log.Self, _events);
                        break;
                    default:
                        (Copy, CopiedEvents) = (Log.Clone(), _events);
                        break;
                }
            }
        }

        internal SmallHistory Log { get; } = new();

        internal SmallHistory? Copy { get; }

        internal int CopiedEvents { get; }

        internal ManagerIdentity? Seen { get; }

        internal int SeenEvents { get; }
    }

    /// <summary>The starts of a log and its length, on a disk in memory.</summary>
    private sealed class SmallHistory
    {
        private static ulong s_marks;
        private readonly MemoryDisk _disk = new();
        private uint _epoch;
        private ulong _mark;
        private long _position;

        internal ManagerIdentity Self =>
            new(s_node, new LogIdentity(1), _epoch) { Start = new LogStart(_mark, _position) };

        internal void Start()
        {
            _epoch++;
            _mark = ++s_marks;
            Starts.Write(_epoch, new KeptStart(_mark, _position));
            _position++; // the record of the start
        }

        internal void Write() => _position++;

        internal SmallHistory Clone()
        {
            SmallHistory copy = new() { _epoch = _epoch, _mark = _mark, _position = _position };
            copy._disk.Content = [.. _disk.Content];
            return copy;
        }

        internal string? StartAndJudge(ManagerIdentity seen)
        {
            Start();
            return new LogHistory(Self, Starts).WhyOld(seen, _position);
        }

        private StartsFile Starts => new(new LogFiles("/log", _disk));
    }

    /// <summary>A disk with one file.</summary>
    private sealed class MemoryDisk : IDisk
    {
        internal byte[] Content { get; set; } = [];

        public IDiskFile Open(string path) => new MemoryFile(this);

        public bool Exists(string path) => Content.Length > 0;

        public Stream OpenRead(string path) => new MemoryStream(Content, writable: false);

        public void SyncDirectory(string directory)
        {
        }

        public void Rename(string from, string to) => throw new NotSupportedException();

        public void Remove(string path) => throw new NotSupportedException();
    }

    private sealed class MemoryFile(MemoryDisk disk) : IDiskFile
    {
        public void Write(ReadOnlySpan<byte> octets, long offset)
        {
            byte[] content = new byte[Math.Max(disk.Content.Length, offset + octets.Length)];
            disk.Content.CopyTo(content, 0);
            octets.CopyTo(content.AsSpan((int)offset));
            disk.Content = content;
        }

        public void SetLength(long length) => disk.Content = disk.Content[..(int)length];

        public void Sync()
        {
        }

        public void Dispose()
        {
        }
    }
}
