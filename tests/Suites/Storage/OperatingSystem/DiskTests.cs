using System.IO.Pipes;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os.Tests;

/// <summary>What is written, forced and replaced.</summary>
public sealed class DiskTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("ccr-os-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void What_is_written_at_an_offset_and_forced_is_read_again()
    {
        using SafeFileHandle file = Disk.Open(In("a"));
        Disk.WriteAt(file, 3, "def"u8, "a");
        Disk.WriteAt(file, 0, "abc"u8, "a");
        Disk.Force(file, "a");
        Folder.Force(_root);

        using SafeFileHandle other = Disk.Open(In("a"));
        Assert.Equal("abcdef"u8, Disk.ReadAll(other));
        Disk.SetLength(other, 2, "a");
        Assert.Equal("ab"u8, Disk.ReadAll(file));
    }

    /// <summary>The base library says nothing of it, which is why it is not asked.</summary>
    [Fact]
    public void What_cannot_be_forced_is_told()
    {
        File.WriteAllText(In("a"), "a");
        using AnonymousPipeServerStream pipe = new(PipeDirection.Out);
        using SafeFileHandle file = OperatingSystem.IsWindows()
            ? File.OpenHandle(In("a")) // there it takes the right to write
            : new SafeFileHandle(pipe.SafePipeHandle.DangerousGetHandle(), ownsHandle: false);

        ForceFailedException failed = Assert.Throws<ForceFailedException>(() => Disk.Force(file, "this"));

        Assert.StartsWith("'this' could not be flushed to disk: ", failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void What_cannot_be_written_is_told_with_its_name()
    {
        File.WriteAllText(In("a"), "a");
        using SafeFileHandle file = File.OpenHandle(In("a"));

        IOException failed = Assert.Throws<IOException>(() => Disk.WriteAt(file, 0, "b"u8, "my file"));
        Assert.StartsWith("'my file' cannot be written: ", failed.Message, StringComparison.Ordinal);
        failed = Assert.Throws<IOException>(() => Disk.SetLength(file, 0, "my file"));
        Assert.StartsWith("'my file' cannot be truncated: ", failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_small_file_is_replaced_whole_while_somebody_reads_the_old_one()
    {
        DurableFile.Replace(In("a"), "old"u8);
        using (FileStream reader = new(
            In("a"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete))
        {
            DurableFile.Replace(In("a"), "new and longer"u8);
            using StreamReader text = new(reader, Encoding.UTF8);
            Assert.Equal("old", text.ReadToEnd());
        }

        Assert.Equal("new and longer", File.ReadAllText(In("a")));
        Assert.Equal([In("a")], Directory.GetFiles(_root));
    }

    [Fact]
    public void A_file_takes_the_name_of_another_one_and_removing_it_twice_is_no_failure()
    {
        File.WriteAllText(In("a"), "a");
        File.WriteAllText(In("b"), "b");

        Disk.Rename(In("a"), In("b"));
        Assert.Equal("a", File.ReadAllText(In("b")));
        Assert.False(File.Exists(In("a")));
        Disk.Remove(In("b"));
        Disk.Remove(In("b"));
        Assert.Empty(Directory.GetFiles(_root));
    }

    private string In(string name) => Path.Combine(_root, name);
}
