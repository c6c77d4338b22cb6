namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>CcrServiceProvider.php, with Eloquent and the Http facade.</summary>
[Trait("Category", "Long")]
[Needs("php /usr/share/php/Illuminate/autoload.php /usr/share/php/GuzzleHttp/Client.php")]
[Needs("/usr/share/doc/php-pgsql/copyright")]
public sealed class LaravelTests(Stage stage) : FrameworkTest(stage)
{
    protected override int RollbackHooks => 0;

    [Fact]
    public Task Work_after_the_response_fails() => AssertLateWorkFailsAsync();

    [Fact]
    public Task A_connection_that_opens_again_joins_again() => AssertReconnectionJoinsAsync();

    protected override Task<string[]> PrepareAsync(ClientFolder folder) =>
        Task.FromResult<string[]>(["php", "-S", $"127.0.0.1:{Stage.Port}", "laravel_app.php"]);
}
