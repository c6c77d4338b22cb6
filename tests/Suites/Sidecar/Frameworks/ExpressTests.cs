namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>ccr-express.cjs, with fetch and one ORM.</summary>
public abstract class ExpressTest(Stage stage, string orm) : FrameworkTest(stage)
{
    [Fact]
    public Task Work_after_the_response_fails() => AssertLateWorkFailsAsync();

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        // The application's user may have no access to the checkout, which has the packages.
        await folder.InstallNpmPackagesAsync();
        Directory.Move(folder.PathOf("node_modules"), folder.PathOf("link"));
        await folder.Command("cp", "-R", "link/.", "node_modules").RunAsync();
        return [Prerequisites.Find("node"), "express-app.mjs", orm];
    }
}

[Trait("Category", "Long")]
[Needs("node npm")]
public sealed class ExpressPgTests(Stage stage) : ExpressTest(stage, "pg");

[Trait("Category", "Long")]
[Needs("node npm")]
public sealed class ExpressKnexTests(Stage stage) : ExpressTest(stage, "knex");

[Trait("Category", "Integration")]
[Needs("node npm")]
public sealed class ExpressSequelizeTests(Stage stage) : ExpressTest(stage, "sequelize")
{
    protected override int RollbackHooks => 0;
}

[Trait("Category", "Long")]
[Needs("node npm")]
public sealed class ExpressTypeOrmTests(Stage stage) : ExpressTest(stage, "typeorm");
