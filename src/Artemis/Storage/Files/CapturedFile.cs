namespace Ccr.Artemis;

/// <summary>
/// A file as it was during the pause: its attributes, and the chunks that may have changed. It becomes a
/// <see cref="FileVersion"/> when the checkpoint is stored.
/// </summary>
internal sealed class CapturedFile
{
    /// <summary>What it is; which of its blocks changed is known when they are stored.</summary>
    internal required FileVersion Version { get; init; }

    /// <summary>Its state, if the program has it open.</summary>
    internal FileState? Opened { get; init; }

    /// <summary>Its state, if it has content.</summary>
    internal FileState? State
    {
        get => field ?? Opened;
        init;
    }

    /// <summary>What may have changed of it; empty: nothing has.</summary>
    internal List<FileChunk> Chunks { get; } = [];

    /// <summary>Stores what has changed.</summary>
    internal FileVersion ToVersion(SegmentDraft draft, FileImage? before)
    {
        List<PageEntry> changed = [.. Version.Changed];
        foreach (FileChunk part in Chunks)
        {
            (long start, byte[] bytes) = (part.Offset, part.Read());
            for (int at = 0; at < bytes.Length; at += JacketProtocol.PageBytes)
            {
                // What there was not counts as zeros: that is what laying this version over the old one finds.
                PageEntry known = default;
                _ = before?.Blocks.TryGetValue((ulong)(start + at), out known);
                if (draft.Add(bytes.AsSpan(at, JacketProtocol.PageBytes), (ulong)(start + at), known) is { } entry)
                {
                    changed.Add(entry);
                }
            }
        }

        FileVersion version = Version with { Changed = [.. changed] };
        if (before is not { HasNewKey: true })
        {
            return version;
        }

        PageEntry[] all = CheckpointImage.Laid(before, version).Blocks.InOrder().ToArray();
        draft.RequireBodies(all);
        return version with { Changed = all };
    }
}
