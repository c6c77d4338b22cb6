using Ccr.AtomicActionLog;
using Ccr.Resources.Files.Tests.Support;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Storage.Tests.Files.Support;

/// <summary>The state directory and the notes of a store at one moment.</summary>
internal sealed class StateCopy(Workbench bench)
{
    private readonly Dictionary<string, byte[]> _files = Directory
        .GetFiles(bench.State, "*", SearchOption.AllDirectories)
        .OrderBy(path => !path.EndsWith("witness", StringComparison.Ordinal)) // it never tells of more than is copied
        .ToDictionary(path => path, Read);

    private readonly byte[] _notes = Read(bench.NotesFile);

    internal bool HasSameNotes => _notes.AsSpan().SequenceEqual(Read(bench.NotesFile));

    /// <summary>Changes one bit in records of the journal, which are counted from 1, or from its end by 0.</summary>
    internal static void Damage(Workbench bench, params int[] sequences)
    {
        string journal = Path.Combine(bench.State, "journal");
        InspectedRecord[] records = [.. LogInspector.Read(journal)];
        foreach (InspectedRecord record in sequences.Select(at => records[(at + records.Length - 1) % records.Length]))
        {
            string path = Path.Combine(journal, record.File);
            byte[] octets = File.ReadAllBytes(path);
            octets[record.Offset + 40] ^= 4;
            File.WriteAllBytes(path, octets);
        }
    }

    internal void PutBack(bool withNotes = false)
    {
        Directory.Delete(bench.State, recursive: true);
        foreach ((string path, byte[] content) in _files)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllBytes(path, content);
        }

        if (withNotes)
        {
            PutNotesBack();
        }
    }

    internal void PutNotesBack() => File.WriteAllBytes(bench.NotesFile, _notes);

    private static byte[] Read(string path)
    {
        using SafeFileHandle file = Disk.Open(path);
        return Disk.ReadAll(file);
    }
}
