using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>ccr_django.py, with persistent connections and Requests.</summary>
[Trait("Category", "Integration")]
[Needs($"{Psycopg2} {Django} /usr/lib/python3/dist-packages/requests/__init__.py")]
public sealed class DjangoTests(Stage stage) : FrameworkTest(stage)
{
    protected override int RollbackHooks => 0;

    [Fact]
    public Task A_connection_that_opens_again_joins_again() => AssertReconnectionJoinsAsync();

    protected override Task<string[]> PrepareAsync(ClientFolder folder) =>
        Task.FromResult<string[]>([Python, "django_app.py"]);
}
