using System.Text;
using Ccr.Os;

namespace Ccr.Resources.Databases.Tests;

/// <summary>The file with a node's databases, whoever wrote it last.</summary>
public sealed class RegistryFileTests : IDisposable
{
    private const int Nobody = 65534;

    private static readonly DatabaseDefinition Orders = new("orders", "postgresql", "Host=/run", "", "");

    private readonly string _folder = Directory.CreateTempSubdirectory("ccr my 'data'").FullName;

    private string File => Path.Combine(_folder, "databases.json");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void AFileOfAnEarlierVersionAndOneWithAByteOrderMarkAreRead()
    {
        System.IO.File.WriteAllText(File, """
            { "Incarnation": 7, "Databases": [ { "Name": "orders", "Kind": "postgresql", "Connection": "Host=/run",
              "Driver": "", "Path": "" } ], "ByHand": [] }
            """, new UTF8Encoding(encoderShouldEmitUTF8Identifier: true));
        DatabaseRegistry registry = DatabaseRegistry.Open(File);
        Assert.Equal((7, Orders), (registry.Incarnation, Assert.Single(registry.All)));
        Assert.Empty(registry.Configured);
    }

    [Theory]
    [InlineData("""{ "databases": [], "ByHand": [] }""", "\"Databases\" is missing")]
    [InlineData("""{ "Databases": [] }""", "\"ByHand\" is missing")]
    [InlineData("""{ "Databases": [null], "ByHand": [] }""", "\"Name\" of database 1")]
    [InlineData("""{ "Databases": [{ "Name": "a", "Kind": "mysql" }], "ByHand": [] }""", "\"Connection\" of 'a'")]
    [InlineData("""{ "Databases": [], "ByHand": [{}] }""", "an entry in \"ByHand\"")]
    public void AMistakeInAFileThatWasEditedByHandIsNamed(string text, string cause)
    {
        System.IO.File.WriteAllText(File, text);
        string message = Assert.Throws<IOException>(() => DatabaseRegistry.Open(File)).Message;
        Assert.All([File, cause], part => Assert.Contains(part, message, StringComparison.Ordinal));
    }

    [Fact]
    public void ADatabaseWithoutADriverHasTheManagers()
    {
        System.IO.File.WriteAllText(File, """
            { "Databases": [ { "Name": "orders", "Kind": "postgresql", "Connection": "Host=/run" } ], "ByHand": [] }
            """);
        Assert.Equal(Orders, Assert.Single(DatabaseRegistry.Open(File).All));
    }

    [Fact]
    [Needs(Prerequisites.Root)]
    public async Task AFileThatRootWritesStaysItsFoldersOwners()
    {
        await TestProcess.RunAsync("chown", $"{Nobody}:{Nobody}", _folder);
        Assert.Equal((Nobody, Nobody), Written());
    }

    [Fact]
    public void AFileThatMayNotBeReadIsNamedWithWhatToDo()
    {
        Directory.CreateDirectory(File + ".new"); // to write there is refused as a file of root's is
        DatabaseRegistry registry = DatabaseRegistry.Open(File);
        Directory.CreateDirectory(Path.Combine(File + ".new", "in the way"));
        IOException refused = Assert.ThrowsAny<IOException>(() => registry.Put(Orders));
        Assert.Contains(File, refused.Message, StringComparison.Ordinal);
        Assert.Empty(registry.All);
    }

    private (int User, int Group) Written()
    {
        DatabaseRegistry.Open(File).Put(Orders);
        return FileOwner.Of(File);
    }
}
