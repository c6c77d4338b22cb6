using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// The jacket of an earlier release does not translate inode numbers (ADR 36). Most programs do not notice, but SQLite
/// loses or rejects writes to a database that was open during a move.
/// </summary>
internal static class OldJacketCheck
{
    private static ReadOnlySpan<byte> SqliteHeader => "SQLite format 3\0"u8;

    /// <summary>The SQLite databases that a program with such a jacket has open.</summary>
    internal static string[] DatabasesAtRisk(GroupFolder folder) => folder.Init is { } init && IsOld(folder.Library)
        ? [.. ProcessTree.Below(init).SelectMany(DatabasesOf).Distinct()]
        : [];

    /// <summary>The launcher looks for the same symbol, which is as old as the translation.</summary>
    private static bool IsOld(string library) =>
        !File.Exists(library) || File.ReadAllBytes(library).AsSpan().IndexOf("jacket_has_traps"u8) < 0;

    private static string[] DatabasesOf(int pid)
    {
        try
        {
            return [.. NamedFiles.Inside($"/proc/{pid}/fd").Select(fd => NamedFiles.LinkTarget($"/proc/{pid}/fd/{fd}"))
                .OfType<string>().Where(IsDatabase)];
        }
        catch (IOException)
        {
            return []; // the process has ended
        }
    }

    private static bool IsDatabase(string path)
    {
        if (path is not ['/', ..] || SystemPaths.IsVirtual(path) || FileState.Under(path) is not { IsPlain: true })
        {
            return false;
        }

        using SafeFileHandle? file = NamedFiles.OpenPlain(path, out _);
        Span<byte> header = stackalloc byte[SqliteHeader.Length];
        return file is not null && header[..RandomAccess.Read(file, header, 0)].SequenceEqual(SqliteHeader);
    }
}
