namespace Ccr.Artemis.Tests;

/// <summary>Names of files are octets: what the base library cannot name is found, kept and removed too.</summary>
public sealed class NamedFilesTests : IDisposable
{
    /// <summary>"gr\xfc\xdfe", as a program writes it that knows nothing of UTF-8.</summary>
    private static readonly string Odd = FileNames.Read([0x67, 0x72, 0xFC, 0xDF, 0x65]);

    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-n").FullName;

    private string Inner => Path.Combine(_folder, Odd);

    public void Dispose() => NamedFiles.RemoveTree(_folder);

    [Fact]
    public void A_folder_tells_all_that_is_in_it()
    {
        NamedFiles.MakeFolder(Inner);
        NamedFiles.Make(Path.Combine(Inner, Odd), like: null);
        File.WriteAllText(Path.Combine(_folder, "plain"), "text");

        Assert.Equal(
            new[] { Inner, Path.Combine(Inner, Odd), Path.Combine(_folder, "plain") }.Order(StringComparer.Ordinal),
            NamedFiles.AllIn(_folder).Select(file => file.Path).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_copy_holds_the_same_and_gets_its_name_in_one_step()
    {
        string plain = Path.Combine(_folder, "plain");
        File.WriteAllText(plain, "text");
        NamedFiles.Make(Inner, like: plain);
        Assert.Equal(4, FileState.Under(Inner)!.Value.Size);
        Assert.True(NamedFiles.TryRename(Inner, plain));
        Assert.Null(FileState.Under(Inner));
        Assert.Equal("text", File.ReadAllText(plain));
    }

    [Fact]
    public void What_is_missing_is_named()
    {
        IOException failure = Assert.Throws<IOException>(() => NamedFiles.Inside(Path.Combine(_folder, "none")));
        Assert.Contains("none' cannot be opened", failure.Message, StringComparison.Ordinal);
    }
}
