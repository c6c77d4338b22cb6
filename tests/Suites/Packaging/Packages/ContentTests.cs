using System.IO.Compression;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text;
using System.Xml.Linq;

namespace Ccr.Packages;

/// <summary>What a gallery, an editor and a debugger find in the packages.</summary>
[Trait("Category", "Long")]
public sealed class ContentTests
{
    [Fact]
    public async Task Each_package_has_a_description_a_readme_documentation_and_symbols()
    {
        string[] files = Directory.GetFiles(await Checkout.PackAsync("nuget"), "*.nupkg");
        Assert.NotEmpty(files);
        Assert.All(files, file =>
        {
            using ZipArchive package = ZipFile.OpenRead(file);
            string id = Path.GetFileName(file)[..^$".{Checkout.Version}.nupkg".Length];
            string description = XDocument.Load(Read(package, $"{id}.nuspec")).Descendants()
                .Single(e => e.Name.LocalName == "description").Value;
            string readme = Encoding.UTF8.GetString(Read(package, "README.md").ToArray());
            Assert.EndsWith(".", description, StringComparison.Ordinal); // a sentence, not "Package Description"
            Assert.Contains(
                XDocument.Load(Read(package, $"{id}.nuspec")).Descendants(),
                e => e.Name.LocalName == "releaseNotes" && e.Value.Contains("CHANGELOG.md", StringComparison.Ordinal));
            Assert.NotNull(package.GetEntry("CHANGELOG.md"));
            Assert.StartsWith($"# {id}\n\n{description}\n", readme, StringComparison.Ordinal);

            if (id is not ("Ccr" or "Ccr.Analyzers")) // these have no library
            {
                using ZipArchive symbols = ZipFile.OpenRead(Path.ChangeExtension(file, "snupkg"));
                string[] own = [.. symbols.Entries.Select(e => e.FullName).Where(n => Path.GetExtension(n) == ".pdb")];
                Assert.NotEmpty(own);
                Assert.All(own, pdb => CheckAssembly(package, symbols, pdb));
            }
        });
    }

    [Fact]
    public async Task Each_of_at_most_23_packages_holds_at_most_one_library()
    {
        string[] files = Directory.GetFiles(await Checkout.PackAsync("nuget"), "*.nupkg");

        Assert.InRange(files.Length, 1, 23);
        Assert.All(files, file =>
        {
            using ZipArchive package = ZipFile.OpenRead(file);
            Assert.InRange(package.Entries.Count(entry => entry.FullName.Split('/') is ["lib", _, var name]
                && Path.GetExtension(name) == ".dll"), 0, 1);
        });
    }

    [Fact]
    public async Task Each_package_depends_on_the_exact_version_of_its_siblings()
    {
        List<XElement> siblings = [];
        foreach (string file in Directory.GetFiles(await Checkout.PackAsync("nuget"), "*.nupkg"))
        {
            using ZipArchive package = ZipFile.OpenRead(file);
            string id = Path.GetFileName(file)[..^$".{Checkout.Version}.nupkg".Length];
            siblings.AddRange(XDocument.Load(Read(package, $"{id}.nuspec")).Descendants().Where(
                e => e.Name.LocalName == "dependency" && e.Attribute("id")!.Value.Split('.')[0] == "Ccr"));
        }

        Assert.NotEmpty(siblings);
        Assert.All(siblings, one => Assert.Equal($"[{Checkout.Version}]", one.Attribute("version")!.Value));
    }

    [Theory]
    [InlineData("", "./ccr pack DIR")]
    [InlineData("out rpm", "there is no part 'rpm'")]
    [InlineData("out src/Tools/Manager", "src/Tools/Manager holds no project that makes a package")]
    [InlineData("LICENSE/out nuget", "cannot write to")]
    public async Task A_wrong_call_is_refused_before_anything_is_built(string arguments, string sentence)
    {
        (int code, string printed) = await Checkout.Shell.TryAsync($"./ccr pack {arguments}");
        Assert.Equal(2, code);
        Assert.Contains(sentence, printed, StringComparison.Ordinal);
    }

    private static void CheckAssembly(ZipArchive package, ZipArchive symbols, string pdb)
    {
        Assert.NotEmpty(XDocument.Load(Read(package, Path.ChangeExtension(pdb, "xml"))).Descendants("summary"));
        using PEReader assembly = new(Read(package, Path.ChangeExtension(pdb, "dll")));
        Assert.True(assembly.TryOpenAssociatedPortablePdb(
            pdb, _ => Read(symbols, pdb), out MetadataReaderProvider? matching, out _));
        using (matching)
        {
            MetadataReader reader = matching!.GetMetadataReader();
            Assert.All(reader.Documents, source =>
            {
                Assert.StartsWith("/_/", reader.GetString(reader.GetDocument(source).Name), StringComparison.Ordinal);
                Assert.NotEmpty(reader.GetCustomDebugInformation(source)); // its text
            });
        }
    }

    private static MemoryStream Read(ZipArchive archive, string name)
    {
        using Stream entry = Assert.Single(archive.Entries, e => e.FullName == name).Open();
        MemoryStream bytes = new();
        entry.CopyTo(bytes);
        bytes.Position = 0;
        return bytes;
    }
}
