namespace Ccr.Client.Settings;

/// <summary>Reads a file, a pipe or a device that a user has named, up to a limit.</summary>
internal static class LimitedInput
{
    private const int ChunkBytes = 1 << 18;

    /// <summary>Reads the whole stream. Returns null if it has more than <paramref name="limit"/> bytes.</summary>
    public static byte[]? Read(Stream input, int limit)
    {
        if (input.CanSeek && input.Length - input.Position > limit)
        {
            return null;
        }

        List<byte[]> chunks = [];
        int total = 0;
        for (int read = ChunkBytes; read == ChunkBytes; total += read)
        {
            chunks.Add(GC.AllocateUninitializedArray<byte>(ChunkBytes));
            read = input.ReadAtLeast(chunks[^1], ChunkBytes, throwOnEndOfStream: false);
            if (read > limit - total)
            {
                return null;
            }
        }

        byte[] all = new byte[total];
        for (int at = 0; at < total; at += ChunkBytes)
        {
            chunks[at / ChunkBytes].AsSpan(0, Math.Min(ChunkBytes, total - at)).CopyTo(all.AsSpan(at));
        }

        return all;
    }

    /// <inheritdoc cref="Read"/>
    public static byte[]? ReadFile(string path, int limit)
    {
        using FileStream file = File.OpenRead(path);
        return Read(file, limit);
    }

    /// <summary>The error message for input that exceeds the limit.</summary>
    public static string TooLarge(string what, int limit) =>
        $"{what} has more than {(limit < 1 << 20 ? $"{limit >> 10} KiB" : $"{limit >> 20} MiB")}, which is the limit.";
}
