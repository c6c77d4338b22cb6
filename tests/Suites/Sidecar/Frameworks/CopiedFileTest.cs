using System.Net;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>The file for Rails or Laravel that a user has copied from release 0.7.0, with today's sidecar.</summary>
[Trait("Category", "Long")]
[Needs(DebianRoot.Programs)]
public abstract class CopiedFileTest(Stage stage) : StageTest(stage)
{
    [Fact]
    public async Task A_service_and_a_caller_keep_their_work_and_their_hooks_in_the_transaction()
    {
        foreach ((string id, bool commits) in ((string, bool)[])[($"{Id}-dropped", false), ($"{Id}-served", true)])
        {
            using ProgramTransaction transaction = await BeginAsync();
            await SendAsync(transaction, Request("work", id, "write,hooked,call"), HttpStatusCode.OK);
            await EndAsync(transaction, commits);
        }

        Assert.Equal(
            "committed", await SendAsync(null, Request("run", $"{Id}-run", "hooked,call,conflict"), HttpStatusCode.OK));

        string[] stock = [$"{Id}-run-hook", $"{Id}-served", $"{Id}-served-hook"];
        await Until.TrueAsync(
            async () => (await Stage.Servers.IdsAsync("stock", Id)).SequenceEqual(stock),
            () => $"only the hooks of the commits run.\n{Stage.Log}",
            Wait.Limit);
        Assert.Equal([$"{Id}-run", $"{Id}-served"], await Stage.Servers.IdsAsync("accounts", Id));
    }

    protected static async Task CopyAsync(ClientFolder folder, string name, string subfolder)
    {
        await DebianRoot.PrepareAsync(folder);
        string source = $"045b0823:samples/languages/frameworks/{name}";
        await File.WriteAllTextAsync(
            Path.Combine(Directory.CreateDirectory(folder.PathOf(subfolder)).FullName, name),
            (await folder.Command("git", "-C", ThisBuild.RepositoryRoot, "show", source).RunAsync()).Output);
    }

    private static HttpRequestMessage Request(string path, string id, string steps) =>
        new(HttpMethod.Post, $"{path}?id={id}&do={steps}&status=200");
}

public sealed class ReleasedRailsTests(Stage stage) : CopiedFileTest(stage)
{
    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await CopyAsync(folder, "ccr_rails.rb", "config/initializers");
        return DebianRoot.Puma(Stage, "rails_app.ru");
    }
}

public sealed class ReleasedLaravelTests(Stage stage) : CopiedFileTest(stage)
{
    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await CopyAsync(folder, "CcrServiceProvider.php", "");
        return DebianRoot.Laravel(Stage);
    }
}
