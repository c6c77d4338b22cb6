using System.Security.Cryptography;

namespace Ccr.Packages;

/// <summary>Ccr from its source, in another folder: as a clone and as a submodule.</summary>
[Trait("Category", "Long")]
public sealed class CloneTests : IDisposable
{
    private readonly Newcomer _user = new();

    public void Dispose() => _user.Dispose();

    [Fact]
    public async Task A_clone_in_another_folder_packs_the_same_bytes()
    {
        string[] parts = Checkout.IsSoak ? ["nuget", Checkout.Programs, "linux-arm64", "win-x64"] : ["nuget"];
        string[] here = [.. (await Task.WhenAll(parts.Select(Checkout.PackAsync))).SelectMany(Directory.GetFiles)];

        // The soak packs everything. The small form has one library and the jacket.
        await _user.In().RunAsync($"""
            umask 077
            git clone -q 'file://{Checkout.Root}' 'my ccr'
            {Checkout.CarryChangesTo("my ccr")}
            TZ=Asia/Tokyo 'my ccr/ccr' pack 'my packages' {(Checkout.IsSoak ? "" : "src/Files")}
            CCR_ARTIFACTS=~/'my ccr/artifacts/pack' dotnet msbuild 'my ccr/src/Artemis' -t:MakeJacket
            cmp 'my ccr/artifacts/pack/obj/jacket/libjacket.so' '{Checkout.Artifacts}/pack/obj/jacket/libjacket.so'
            """);
        string[] there = Directory.GetFiles(Path.Combine(_user.Home, "my packages"));
        Assert.Equal(Checkout.IsSoak ? here.Length : 2, there.Length);
        Assert.Empty(there.Select(NameAndHash).Except(here.Select(NameAndHash)));
    }

    /// <summary>The generator of ASP.NET Core takes several files in another order at each build.</summary>
    [Fact]
    public async Task A_library_on_AspNetCore_has_its_log_messages_in_one_file() => Assert.Empty(
        await Checkout.Shell.RunAsync("""
            for project in $(grep -rlE --include='*.csproj' 'AspNetCore.App|Ccr.Http.csproj' src); do
              grep -rlF '[LoggerMessage' $(dirname $project) | tail -n +2
            done
            """));

    [Fact]
    public async Task A_submodule_builds_with_a_project_reference_until_a_public_member_changes()
    {
        await _user.In().RunAsync($"""
            git init -q
            git -c protocol.file.allow=always submodule -q add 'file://{Checkout.Root}' ccr
            {Checkout.CarryChangesTo("ccr")}
            """);
        Shell app = _user.Project("app", "", "Console.WriteLine(new Ccr.Resources.Files.CcrFiles());");
        string printed = await app.RunAsync("""
            dotnet add reference ../ccr/src/Files
            dotnet run
            """);
        Assert.EndsWith("Ccr.Resources.Files.CcrFiles", printed, StringComparison.Ordinal);

        // The list of the API lacks the new name, and still has the old one.
        (int code, printed) = await _user.In("ccr/src/Files").TryAsync("""
            git ls-files '*.cs' | xargs sed -i 's/ReplaceTextAsync/PutTextAsync/'
            dotnet build -v q --no-restore --no-dependencies -p:RunAnalyzers=true
            """);
        Assert.NotEqual(0, code);
        Assert.Matches("error RS0017.*ReplaceTextAsync", printed);
        Assert.Matches("error RS0016.*PutTextAsync", printed);
    }

    private static string NameAndHash(string file) =>
        $"{Path.GetFileName(file)} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}";
}
