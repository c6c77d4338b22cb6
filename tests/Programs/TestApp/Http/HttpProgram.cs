using Npgsql;

namespace Ccr.TestApp.Http;

/// <summary>
/// orders|billing|replica "before:SQL"|"after:SQL"|never SETTINGS...: one of a shop's applications, which ends as by
/// kill -9 at the first statement of that kind, before it is sent or after its answer has come.
/// </summary>
internal static class HttpProgram
{
    public static async Task RunAsync(string[] args)
    {
        Action<NpgsqlDataSourceBuilder> killer = source => source.UseLoggerFactory(new KillerLoggers(args[1]));
        await using WebApplication app = args[0] == "replica" ? ReplicaApp.Build(args[2..])
            : args[0] == "orders" ? await OrdersApp.BuildAsync(args[2..], killer)
            : await BillingApp.BuildAsync(args[2..], killer);
        await app.StartAsync();
        Console.WriteLine(app.Urls.First());
        await app.WaitForShutdownAsync();
    }
}
