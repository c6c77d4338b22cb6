using Ccr.Common.Utilities;

namespace Ccr.Artemis.Tests;

/// <summary>Files by name, put back by notes as the jacket writes them.</summary>
public sealed class FileChangeUndoTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-undone").FullName;

    public FileChangeUndoTests() => Directory.CreateDirectory(In("before"));

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_file_that_was_copied_went_away_grew_and_came_back_is_what_it_was()
    {
        File.WriteAllText(In("b"), "then, and more");
        FileId id = FileState.Under(In("b"))!.Value.Id;
        File.WriteAllText(In("before/1-kept"), "then"); // b lost its name: another file system was in the way of a link
        Note($"1-name-{id.Inode}-{id.BornNs}-384", "b");
        Note("2-nothing-0-0-0", "c"); // it became c
        Note($"3-length-{id.Inode}-{id.BornNs}-4", "c"); // was gone on with there, and became b again

        Assert.Empty(PutBack());

        Assert.Equal("then", File.ReadAllText(In("b")));
        Assert.Equal(id, FileState.Under(In("b"))!.Value.Id);
        Assert.False(Directory.Exists(In("undone")));
    }

    /// <summary>Each note speaks of the state that the later ones leave: none may be undone twice.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void A_restart_that_was_interrupted_goes_on_where_it_was(int undone)
    {
        Directory.CreateDirectory(In("old"));
        File.WriteAllText(In("old/inside"), "then");
        Directory.CreateDirectory(In("other"));
        MoveNoted(1, "old", "new");
        File.Move(In("new/inside"), In("before/2-kept"));
        Note($"2-name-{IdOf("before/2-kept")}-384", "new/inside");
        RemoveNoted(3, "new");
        MoveNoted(4, "other", "new");
        Directory.CreateDirectory(In("old")); // made since: without a note of its own, as the name has one
        File.WriteAllText(In("old/inside"), "now");
        RemoveNoted(5, "new");

        List<string> told = [];
        FileChangeUndo interrupted = Undoing(told);
        for (int i = 0; i < undone; i++)
        {
            Assert.True(interrupted.PutBackNext());
        }

        Assert.Empty(PutBack());
        Assert.Empty(told);
        Assert.Equal("then", File.ReadAllText(In("old/inside")));
        Assert.Empty(Directory.GetFileSystemEntries(In("other")));
        Assert.False(Directory.Exists(In("new")));
        Assert.Equal("now", File.ReadAllText(In("undone/old/inside")));
    }

    /// <summary>
    /// Where no checkpoint is committed any more, a file that is written over and over is not kept over and over.
    /// </summary>
    [Fact]
    public void Of_copies_between_two_checkpoints_the_first_is_kept()
    {
        File.WriteAllText(In("b"), "now");
        for (int at = 1; at <= 6; at++)
        {
            File.WriteAllText(In($"before/{at}-kept"), $"then {at}");
            Note($"{at}-content-{IdOf("b")}-6", "b");
        }

        new UndoLog(In("before")).ForgetRepeated([0], () => true); // the one at 3 is not promised yet
        new UndoLog(In("before")).ForgetRepeated([0, 3], () => false); // a restart may go back to 0, and to 3
        Assert.Equal(
            ["1-kept", "4-kept"],
            Directory.GetFiles(In("before"), "*-kept").Select(Path.GetFileName).Order());

        Assert.Empty(PutBack());
        Assert.Equal("then 1", File.ReadAllText(In("b")));
    }

    private void MoveNoted(int at, string from, string to)
    {
        File.CreateSymbolicLink(In($"before/{at}-kept"), In(to));
        Note($"{at}-moved-{IdOf(from)}-0", from);
        Directory.Move(In(from), In(to));
    }

    private void RemoveNoted(int at, string name)
    {
        Note($"{at}-folder-{IdOf(name)}-448", name);
        Directory.Delete(In(name));
    }

    private string IdOf(string name)
    {
        FileId id = FileState.Under(In(name))!.Value.Id;
        return $"{id.Inode}-{id.BornNs}";
    }

    private List<string> PutBack()
    {
        List<string> told = [];
        Undoing(told).PutBack();
        return told;
    }

    private FileChangeUndo Undoing(List<string> told) =>
        new(new UndoLog(In("before")), 0, new DisplacedFiles(In("undone")), new DelegateLogger(told.Add));

    private void Note(string name, string path) => File.CreateSymbolicLink(In("before/" + name), In(path));

    private string In(string name) => Path.Combine(_folder, name);
}
