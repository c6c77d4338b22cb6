using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Ccr.TestApp.FileWays;

/// <summary>The same changes, one file after the other. Each is durable, but a crash can separate the two.</summary>
internal sealed class ByHand(string tokyo, string osaka)
{
    private readonly string _tokyo = Path.Combine(tokyo, "files"), _osaka = Path.Combine(osaka, "files");

    public Func<int, Task> Named(string work) => work switch
    {
        "transfer" => Transfer,
        "append" => Append,
        _ => throw new ArgumentException($"There is no work {work}.", nameof(work)),
    };

    private Task Transfer(int number)
    {
        Replace(_tokyo, Work.Account(number), -1);
        Replace(_osaka, Work.Account(number), 1);
        return Task.CompletedTask;
    }

    private Task Append(int number)
    {
        foreach (string directory in (string[])[_tokyo, _osaka])
        {
            Write(Path.Combine(directory, Work.Ledger), FileMode.Open, Work.Entry);
        }

        return Task.CompletedTask;
    }

    /// <summary>Write, fsync, rename, and fsync of the directory.</summary>
    private static void Replace(string directory, string account, int change)
    {
        string path = Path.Combine(directory, account), next = $"{path}.new";
        Write(next, FileMode.CreateNew, Encoding.UTF8.GetBytes(Work.Changed(File.ReadAllText(path), change)));
        File.Move(next, path, overwrite: true);
        using SafeFileHandle names = new(Open(Encoding.UTF8.GetBytes($"{directory}\0"), flags: 0), ownsHandle: true);
        RandomAccess.FlushToDisk(names);
    }

    private static void Write(string path, FileMode mode, byte[] content)
    {
        using SafeFileHandle file = File.OpenHandle(path, mode, FileAccess.Write);
        RandomAccess.Write(file, content, RandomAccess.GetLength(file));
        RandomAccess.FlushToDisk(file);
    }

    /// <summary>.NET opens no directory.</summary>
    [DllImport("libc", EntryPoint = "open")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Open(byte[] path, int flags);
}
