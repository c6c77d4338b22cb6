using System.Globalization;
using Ccr.Databases.Testing;
using Microsoft.AspNetCore.Builder;

namespace Ccr.Http.Tests.Replicas;

/// <summary>Replicas of the shop and the depot as processes, of this build or of the last release.</summary>
public abstract class DecidedCallTest(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private readonly HttpClient _customer = new() { Timeout = TimeSpan.FromMinutes(2) };

    /// <summary>Further settings of the shop's replicas.</summary>
    protected string[] ShopSettings { get; private set; } = [];

    public override async ValueTask DisposeAsync()
    {
        _customer.Dispose();
        await base.DisposeAsync();
    }

    /// <summary>Gives the shop a second database for its log store, which its transactions do not use.</summary>
    protected async Task UseOwnStoreAsync(bool isWanted) => ShopSettings = !isWanted ? [] :
    [
        $"--Ccr:Databases:store:Connection={ConnectionStringOf(await NewDatabaseAsync(), "")}",
        "--Ccr:Databases:store:Kind=postgresql", "--Ccr:LogDatabase=store",
    ];

    protected async Task<int> DecisionsAsync() => int.Parse(
        await AskAsync(Shop, "SELECT to_regclass('ccr.decisions') IS NULL") == "True" ? "0"
        : await AskAsync(Shop, "SELECT count(*) FROM ccr.decisions WHERE committed"),
        CultureInfo.InvariantCulture);

    /// <summary>A replica's first calls use the log, until it has checked its table of decisions.</summary>
    protected async Task UntilDecidedAsync(Func<Task> sell)
    {
        int before = await DecisionsAsync();
        await Until.TrueAsync(
            async () =>
            {
                await sell();
                return await DecisionsAsync() > before;
            },
            "the caller's database decides");
    }

    protected Task UntilDecidedAsync(WebApplication caller, Uri service) =>
        UntilDecidedAsync(() => SellAsync(caller, service));

    /// <summary>Returns true if the caller has reported a commit.</summary>
    private protected async Task<bool> TrySellAsync(Child caller, int row)
    {
        try
        {
            using StringContent body = new(""); // HttpClient resends a request without content
            using HttpResponseMessage response =
                await _customer.PostAsync(new Uri($"{await caller.LineAsync()}/run/add/{row}"), body);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private protected Task<Child> StartDepotAsync(int port, string? failpoint = null, bool isReleased = false) =>
        StartChildAsync([.. SettingsOf("depot", Depot, port), "--Ccr:ServeAs=depot"], failpoint, isReleased);

    private protected Task<Child> StartShopAsync(Uri depot, string? failpoint = null, bool isReleased = false) =>
        StartChildAsync(
            [.. SettingsOf("shop", Shop), $"--Ccr:Services:depot={depot}", .. ShopSettings], failpoint, isReleased);

    private async Task<Child> StartChildAsync(string[] settings, string? failpoint, bool isReleased)
    {
        string[] program = isReleased
            ? [await ReleaseBuild.OfAsync(ReleaseBuild.Last, "tests/Programs/HttpWorker", "Ccr.HttpWorker.dll")]
            : [ThisBuild.OutputOf("Ccr.TestApp", "Ccr.TestApp.dll"), "http"];
        Child child = new(new TestCommand(["dotnet", .. program, "replica", "never", .. settings])
        {
            Environment = { ["CCR_FAILPOINT"] = failpoint },
        }.Start());
        lock (_customer)
        {
            Keep(child);
        }

        await child.LineAsync();
        return child;
    }
}
