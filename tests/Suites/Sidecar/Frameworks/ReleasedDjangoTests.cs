using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>A user's copy of the file for Django from release 0.7.0 works with this sidecar.</summary>
[Trait("Category", "Long")]
[Needs($"git {Psycopg2} {Django} {Requests}")]
public sealed class ReleasedDjangoTests(Stage stage) : FrameworkTest(stage)
{
    private static readonly string[] Files =
        ["samples/languages/frameworks/ccr_django.py", "tests/Suites/Sidecar/Frameworks/apps/django_app.py"];

    protected override int RollbackHooks => 0;

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        foreach (string file in Files)
        {
            TestCommand show = new("git", "show", $"045b0823:{file}") { Directory = ThisBuild.RepositoryRoot };
            await File.WriteAllTextAsync(folder.PathOf(Path.GetFileName(file)), (await show.RunAsync()).Output);
        }

        return [Python, "django_app.py"];
    }
}
