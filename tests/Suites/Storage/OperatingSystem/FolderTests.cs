using Microsoft.Win32.SafeHandles;

namespace Ccr.Os.Tests;

/// <summary>Names in an open folder.</summary>
public sealed class FolderTests : IDisposable
{
    private const UnixFileMode All = (UnixFileMode)0x1FF;
    private readonly string _root = Directory.CreateTempSubdirectory("ccr-os-").FullName;
    private readonly SafeFileHandle _folder;

    public FolderTests() => _folder = Folder.Open(_root);

    public void Dispose()
    {
        _folder.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    [Fact]
    public void A_file_is_made_found_and_removed()
    {
        Assert.Null(Folder.OpenFile(_folder, "a", FileAccess.Read, out SystemError error));
        Assert.Equal(Problem.Missing, error.Problem);
        Assert.Null(FileStat.Of(_folder, "a"));

        using (SafeFileHandle made = Folder.Create(_folder, "a"))
        {
            Disk.WriteAt(made, 0, "abc"u8, "a");
            FileStat there = FileStat.Of(_folder, "a")!.Value;
            Assert.Equal((3L, true, false), (there.Size, there.IsRegular, there.IsFolder));
            Assert.Equal((FileStat.Of(made).Device, FileStat.Of(made).Inode), (there.Device, there.Inode));
        }

        Assert.Equal(Problem.Taken, SystemError.Of(
            Assert.Throws<IOException>(() => Folder.Create(_folder, "a"))).Problem);
        Folder.Force(_folder, _root);
        Assert.True(Folder.Remove(_folder, "a"));
        Assert.False(Folder.Remove(_folder, "a"));
    }

    [Fact]
    public void An_opened_file_is_read_and_written_at_the_given_offset()
    {
        File.WriteAllText(Path.Combine(_root, "a"), "100");
        using (SafeFileHandle file = Folder.OpenFile(_folder, "a", FileAccess.ReadWrite, out _)!)
        {
            Assert.Equal(3, RandomAccess.Read(file, new byte[8], 0));
            Assert.Equal(3, RandomAccess.Read(file, new byte[8], 0));
            Disk.WriteAt(file, 0, "101"u8, "a");
        }

        Assert.Equal("101", File.ReadAllText(Path.Combine(_root, "a")));
    }

    [Fact]
    public async Task Opening_a_FIFO_does_not_wait_for_a_writer()
    {
        await new TestCommand("mkfifo", Path.Combine(_root, "pipe")).RunAsync();

        using SafeFileHandle? pipe =
            await Task.Run(() => Folder.OpenFile(_folder, "pipe", FileAccess.Read, out _)).WaitAsync(Wait.Limit);

        Assert.False(FileStat.Of(pipe!).IsRegular);
    }

    [Fact]
    public void A_folder_in_it_is_entered_and_removed_when_it_is_empty()
    {
        Assert.Equal(Problem.None, Folder.MakeFolder(_folder, "in", All).Problem);
        Assert.Equal(Problem.Taken, Folder.MakeFolder(_folder, "in", All).Problem);
        using (SafeFileHandle inner = Folder.Enter(_folder, "in", out _)!)
        {
            Folder.Create(inner, "a").Dispose();
            Assert.True(File.Exists(Path.Combine(_root, "in", "a")));
            Assert.False(Folder.RemoveEmpty(_folder, "in"));
            Folder.Remove(inner, "a");
        }

        Assert.True(Folder.RemoveEmpty(_folder, "in"));
        Assert.Null(Folder.Enter(_folder, "in", out SystemError error));
        Assert.Equal(Problem.Missing, error.Problem);
    }

    [Fact]
    public void A_name_is_taken_from_another_file_only_by_who_says_so()
    {
        File.WriteAllText(Path.Combine(_root, "a"), "a");
        File.WriteAllText(Path.Combine(_root, "b"), "b");

        Assert.Equal(Problem.Taken, Folder.Rename(_folder, "a", "b").Problem);
        Assert.Equal("b", File.ReadAllText(Path.Combine(_root, "b")));
        Assert.Equal(Problem.None, Folder.Replace(_folder, "a", "b").Problem);
        Assert.Equal("a", File.ReadAllText(Path.Combine(_root, "b")));
        Assert.Equal(Problem.None, Folder.Rename(_folder, "b", "c").Problem);
        Assert.Equal(Problem.None, Folder.Link(_folder, "c", _folder, "d").Problem);
        Assert.Equal(Problem.Taken, Folder.Link(_folder, "c", _folder, "d").Problem);
        Assert.Equal(["c", "d"], Directory.GetFiles(_root).Select(Path.GetFileName).Order());
    }

    [Fact]
    public void No_symbolic_link_leads_out_of_it()
    {
        Directory.CreateSymbolicLink(Path.Combine(_root, "folder"), Path.GetTempPath());
        File.CreateSymbolicLink(Path.Combine(_root, "file"), Path.Combine(_root, "elsewhere"));
        File.WriteAllText(Path.Combine(_root, "elsewhere"), "");

        Assert.Null(Folder.Enter(_folder, "folder", out SystemError error));
        Assert.True(error.Problem is Problem.Link or Problem.NoFolder, error.Text);
        Assert.Null(Folder.OpenFile(_folder, "file", FileAccess.ReadWrite, out error));
        Assert.Equal(Problem.Link, error.Problem);
        Assert.Null(Folder.OpenOrMake(_folder, "file", All, out error));
        Assert.Equal(Problem.Link, error.Problem);
    }
}
