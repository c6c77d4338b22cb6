using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>Debian's Django under WSGI, with psycopg2, persistent connections and Requests.</summary>
[Trait("Category", "Integration")]
[Needs($"{Psycopg2} {Django} {Requests} {Wheel}")]
public sealed class DjangoTests(Stage stage) : FrameworkTest(stage)
{
    protected override int RollbackHooks => 0;

    [Fact]
    public Task A_connection_that_opens_again_joins_again() => AssertReconnectionJoinsAsync();

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await folder.InstallWheelAsync();
        return [Python, "django_app.py"];
    }
}
