using System.Net;
using Ccr.Protocol.Messages;
using Dapper;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http.Tests;

/// <summary>A process of the last release is the caller or the service.</summary>
[Trait("Category", "Long")]
[Needs("git")]
public sealed class MixedReleaseServiceTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    [Fact]
    public async Task An_old_service_commits_and_rolls_back()
    {
        Uri depot = await StartReleaseAsync([.. SettingsOf("depot", Depot), "--Ccr:ServeAs=depot"]);
        WebApplication shop = await StartCallerAsync(depot);

        await Assert.ThrowsAsync<FormatException>(
            () => CommitAsync<int>(shop, async row => throw new FormatException(await AddAsync(shop, depot, row))));
        await SellAsync(shop, depot, requests: 2);
    }

    [Fact]
    public async Task An_old_caller_retries_a_conflict_but_not_an_effect_outside_the_transaction()
    {
        (int attempts, int charges) = (0, 0);
        WebApplication bank = await StartAsync(
            [.. SettingsOf("bank", await NewDatabaseAsync()), "--Ccr:ServeAs=bank"], null,
            app => app.MapPost("/", () => ++charges));
        Gateways gateway = Keep(await Gateways.StartAsync(new Uri(bank.Urls.First())));
        gateway.Handle = attempt =>
        {
            attempt.Headers.Remove(RequestContext.Header);
            attempt.Headers.Remove(ResponseMarks.AttemptHeader);
            return attempt.PassAsync();
        };
        Uri toBank = new(gateway.Addresses[0]);
        WebApplication depot = await StartServiceAsync(settings: [$"--Ccr:Services:bank={toBank}"], map: app =>
        {
            app.MapPost("/conflict/{row:int}", (int row, CcrRuntime ccr) => ccr.RunAsync(async cancel =>
                await (await ccr.OpenAsync("own", cancel)).ExecuteAsync(
                    ++attempts == 1 ? "DO 'BEGIN RAISE deadlock_detected; END'" : $"INSERT INTO t VALUES ({row})")));
            app.MapPost("/outside/{row:int}", async (int row) =>
            {
                (await ClientOf(app).PostAsync(toBank, null)).Dispose();
                return Results.Text($"Try {row} again.", statusCode: StatusCodes.Status503ServiceUnavailable);
            });
        });
        Uri shop =
            await StartReleaseAsync([.. SettingsOf("shop", Shop), $"--Ccr:Services:depot={depot.Urls.First()}/"]);
        using HttpClient http = new();

        using HttpResponseMessage retried = await http.PostAsync(new Uri(shop, "run/conflict/1"), null);
        using HttpResponseMessage failed = await http.PostAsync(new Uri(shop, "run/outside/2"), null);

        Assert.Equal((HttpStatusCode.OK, 2), (retried.StatusCode, attempts));
        Assert.Equal((HttpStatusCode.InternalServerError, 1), (failed.StatusCode, charges));
        await ExpectAsync(1, 1, 1);
        await ExpectAsync(2, 0, 0);
    }

    private async Task<Uri> StartReleaseAsync(string[] settings)
    {
        string program = await ReleaseBuild.OfAsync(
            ReleaseBuild.Last, "tests/Programs/HttpWorker", "Ccr.HttpWorker.dll");
        TestCommand command = new(["dotnet", program, "replica", "never", .. settings]);
        return new Uri(await Keep(new Child(command.Start())).LineAsync());
    }
}
