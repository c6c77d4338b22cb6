using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Operator;

/// <summary>Looks for one action in what a <see cref="TraceStore"/> has written, a piece of a file at a time.</summary>
internal sealed class TraceSearch(AtomicActionId action)
{
    private const int PieceOctets = 256 << 10;

    private readonly List<TraceEvent> _found = [];

    /// <summary>The events of the action, oldest first.</summary>
    public IReadOnlyList<TraceEvent> Found => _found;

    /// <summary>Goes through the files once for all that is looked for, and closes them.</summary>
    /// <exception cref="IOException">They cannot be read.</exception>
    public static void Run(IReadOnlyList<(FileStream File, long Octets)> files, IReadOnlyList<TraceSearch> searches)
    {
        try
        {
            foreach ((FileStream file, long octets) in files)
            {
                ReadEntries(file, octets, entry => Look(entry, searches));
            }
        }
        finally
        {
            foreach ((FileStream file, _) in files)
            {
                file.Dispose();
            }
        }
    }

    /// <summary>
    /// How many octets of a file are whole entries: a process that was killed in the middle of a write leaves a part of
    /// one at the end.
    /// </summary>
    public static long WholeEntries(FileStream file) => ReadEntries(file, file.Length, static _ => { });

    private delegate void EntryReader(ReadOnlySpan<byte> entry);

    private static long ReadEntries(FileStream file, long octets, EntryReader take)
    {
        byte[] piece = new byte[PieceOctets];
        int pending = 0;
        long whole = 0;
        for (long at = 0; at < octets;)
        {
            int room = (int)Math.Min(piece.Length - pending, octets - at);
            int read = RandomAccess.Read(file.SafeFileHandle, piece.AsSpan(pending, room), at);
            if (read == 0)
            {
                break;
            }

            at += read;
            pending += read;
            int taken = TakeEntries(piece.AsSpan(0, pending), take, out int wanted);
            whole += taken;
            pending -= taken;
            if (wanted < 0 || wanted > octets - whole)
            {
                return whole;
            }

            piece.AsSpan(taken, pending).CopyTo(piece);
            if (wanted > piece.Length)
            {
                Array.Resize(ref piece, wanted);
            }
        }

        return whole;
    }

    /// <summary>Gives the whole entries; says how many octets the next one has, or -1 when it is none.</summary>
    private static int TakeEntries(ReadOnlySpan<byte> octets, EntryReader take, out int wanted)
    {
        int at = 0;
        while (true)
        {
            // Earlier versions wrote entries that are too long for a frame: they are passed over.
            if (BerFrame.Measure(octets[at..], out wanted, int.MaxValue) != BerError.None)
            {
                wanted = -1;
                return at;
            }

            if (wanted == 0 || wanted > octets.Length - at)
            {
                return at;
            }

            take(octets.Slice(at, wanted));
            at += wanted;
        }
    }

    private static void Look(ReadOnlySpan<byte> entry, IReadOnlyList<TraceSearch> searches)
    {
        TraceReply? decoded = null;
        foreach (TraceSearch search in searches)
        {
            if (entry.IndexOf(search.Suffix) >= 0)
            {
                decoded ??= LinkMessage.Decode(entry, out _) as TraceReply;
                search.Take(decoded?.Events ?? []);
            }
        }
    }

    private byte[] Suffix { get; } = [.. action.Suffix.Octets]; // empty for form 2, which every entry then has

    private void Take(IReadOnlyList<TraceEvent> events)
    {
        foreach (TraceEvent one in events)
        {
            if (one.Action.Equals(action))
            {
                _found.Add(one);
            }
        }
    }
}
