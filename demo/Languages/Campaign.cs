using System.Collections.Concurrent;

namespace Ccr.Demo.Languages;

/// <summary>What is killed with SIGKILL, and then started again.</summary>
public enum Victim
{
    Shop,
    ShopSidecar,
    OrdersServer,
    Billing,
    BillingSidecar,
    AccountsServer,
}

/// <summary>A Node.js shop calls a Python service while processes are killed. The result is then checked.</summary>
/// <param name="say">Gets a line for each step.</param>
public sealed class Campaign(Action<string> say)
{
    private const string Python = "/usr/bin/python3", Psycopg = "/usr/lib/python3/dist-packages/psycopg/__init__.py";
    private static readonly TimeSpan s_limit = TimeSpan.FromMinutes(2);
    private static readonly string s_samples = Path.Combine(ThisBuild.RepositoryRoot, "samples", "languages");
    private static readonly string s_demo = Path.Combine(ThisBuild.RepositoryRoot, "demo", "Languages");
    private static readonly string s_shop = Path.Combine(ThisBuild.Artifacts, "demo-languages");

    private readonly ConcurrentDictionary<string, string> _reports = [];
    private readonly ConcurrentBag<string> _noted = [];
    private readonly int _billingPort = KeptPort.Take();
    private PostgreSqlCluster _orders = null!, _accounts = null!;
    private SidecarProcess _shopSidecar = null!, _billingSidecar = null!;
    private TestProcess? _shop, _billing;
    private CancellationToken _cancellation;

    /// <summary>What the machine must have.</summary>
    public static string[] Needs => ["postgres", "node", "npm", Psycopg];

    /// <summary>How many new orders must commit before each kill, and after the last one.</summary>
    public Func<int> OrdersBetweenKills { get; init; } = () => 50;

    /// <param name="rounds">The victims of one round die together.</param>
    /// <param name="cancellation">Ends the campaign with its processes.</param>
    public async Task<Tally> RunAsync(IEnumerable<Victim[]> rounds, CancellationToken cancellation = default)
    {
        _cancellation = cancellation;
        Prerequisites.Require(Needs);
        await InstallShopAsync();
        await using PostgreSqlCluster orders = _orders = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlCluster accounts = _accounts = await PostgreSqlCluster.StartNewAsync();
        await using SidecarProcess billingSidecar = _billingSidecar = await SidecarProcess.StartAsync(
            "billing", await CreateAsync(accounts, "accounts"), "Ccr:ServeAs=billing",
            $"Sidecar:Program=http://127.0.0.1:{_billingPort}");
        await using SidecarProcess shopSidecar = _shopSidecar = await SidecarProcess.StartAsync(
            "shop", await CreateAsync(orders, "orders"), $"Ccr:Services:billing={billingSidecar.Url}");
        try
        {
            await StartBillingAsync();
            await StartShopAsync();
            foreach (Victim[] victims in rounds)
            {
                await SellAsync();
                (string Name, Func<Task> Kill, Func<Task> Start)[] parts = [.. victims.Select(PartOf)];
                await Task.WhenAll(parts.Select(part => part.Kill()));
                say($"{_reports.Values.Count(state => state == "committed"),5} orders have committed. "
                    + $"kill -9 and restart: {string.Join(", ", parts.Select(part => part.Name))}");
                await Task.WhenAll(parts.Select(part => part.Start()));
            }

            await SellAsync();
            return await FinishAsync();
        }
        finally
        {
            _shop?.Dispose();
            _billing?.Dispose();
        }
    }

    /// <summary>Node.js looks for packages beside a program, so the shop runs as a copy.</summary>
    private static async Task InstallShopAsync()
    {
        Directory.CreateDirectory(s_shop);
        foreach (string file in (string[])["package.json", $"{s_demo}/shop.mjs"])
        {
            File.Copy(Path.Combine(s_samples, file), Path.Combine(s_shop, Path.GetFileName(file)), overwrite: true);
        }

        string package = Path.Combine(ThisBuild.RepositoryRoot, "src/Packages/node");
        string[] install =
            ["install", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund", "--no-save", package];
        await new TestCommand([Prerequisites.Find("npm"), .. install]) { Directory = s_shop }.RunAsync();
    }

    /// <summary>Returns the sidecar's setting. The table has no key, so that it shows a doubled order.</summary>
    private static async Task<string> CreateAsync(PostgreSqlCluster server, string database)
    {
        await server.ExecuteAsync($"CREATE DATABASE {database}");
        await server.ExecuteAsync("CREATE TABLE ledger (id text); CREATE TABLE notes (id text)", database);
        return $"Ccr:Databases:{database}:Connection={server.TcpConnectionString(database)}";
    }

    private static async Task<string[]> IdsAsync(PostgreSqlCluster server, string database, string table) =>
        (await server.ScalarAsync($"SELECT string_agg(id, ' ') FROM {table}", database))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static async Task KillAsync(TestProcess program)
    {
        using (program)
        {
            program.Kill();
            await program.WaitAsync(s_limit);
        }
    }

    private (string Name, Func<Task> Kill, Func<Task> Start) PartOf(Victim victim) => victim switch
    {
        Victim.Shop => ("the Node.js shop", () => KillAsync(_shop!), StartShopAsync),
        Victim.ShopSidecar => ("the shop's sidecar", _shopSidecar.KillAsync, _shopSidecar.StartAgainAsync),
        Victim.OrdersServer => ("the shop's database", _orders.KillAsync, _orders.StartAsync),
        Victim.Billing => ("the Python service", () => KillAsync(_billing!), StartBillingAsync),
        Victim.BillingSidecar => ("the service's sidecar", _billingSidecar.KillAsync, _billingSidecar.StartAgainAsync),
        _ => ("the service's database", _accounts.KillAsync, _accounts.StartAsync),
    };

    private Task StartShopAsync()
    {
        _shop = new TestCommand(Prerequisites.Find("node"), Path.Combine(s_shop, "shop.mjs"))
        {
            Environment =
            {
                ["CCR_SOCKET"] = _shopSidecar.Socket,
                ["CCR_CALLS"] = $"http://127.0.0.1:{_shopSidecar.CallsPort}",
                ["PGPORT"] = $"{_shopSidecar.PostgreSqlPort}",
                ["PGUSER"] = "ccr",
            },
            Pipes = Pipes.All,
            OnOutput = line => Record(line.Split(' ')[0], line.Split(' ')[1]),
        }.Start();
        return Task.CompletedTask;
    }

    private void Record(string state, string id)
    {
        if (state == "noted")
        {
            _noted.Add(id);
        }
        else
        {
            _reports[id] = state;
        }
    }

    private Task StartBillingAsync()
    {
        _billing = new TestCommand(Python, "-B", Path.Combine(s_demo, "billing.py"), $"{_billingPort}")
        {
            Environment =
            {
                ["CCR_SOCKET"] = _billingSidecar.Socket,
                ["PGPORT"] = $"{_billingSidecar.PostgreSqlPort}",
                ["PGUSER"] = "ccr",
                ["PYTHONPATH"] = Path.Combine(ThisBuild.RepositoryRoot, "src", "Packages", "python"),
            },
        }.Start();
        return _billing.ExpectLineAsync("Billing listens", s_limit);
    }

    /// <summary>Returns while the clients are in the middle of further orders.</summary>
    private Task SellAsync()
    {
        HashSet<string> earlier = [.. _reports.Keys];
        int wanted = OrdersBetweenKills();
        return UntilAsync($"{wanted} new orders commit", () => _shop!.HasExited || _billing!.HasExited
            ? throw new InvalidOperationException($"A program has ended by itself.\n{LastLines()}")
            : Task.FromResult(_reports.Count(one => one.Value == "committed" && !earlier.Contains(one.Key)) >= wanted));
    }

    private async Task<Tally> FinishAsync()
    {
        const string Prepared = "SELECT count(*) FROM pg_prepared_xacts";
        _shop!.Input.Close();
        await _shop.WaitAsync(s_limit);
        await UntilAsync("no branch is prepared", async () =>
            (await _orders.ScalarAsync(Prepared), await _accounts.ScalarAsync(Prepared)) == ("0", "0"));
        return Tally
            .Of(_reports, await IdsAsync(_orders, "orders", "ledger"), await IdsAsync(_accounts, "accounts", "ledger"))
            .WithNotes(
                _noted, await IdsAsync(_orders, "orders", "notes"), await IdsAsync(_accounts, "accounts", "notes"));
    }

    private Task UntilAsync(string what, Func<Task<bool>> condition) =>
        Until.TrueAsync(condition, () => $"{what}.\n{LastLines()}", s_limit, _cancellation);

    private string LastLines() => string.Join(
        '\n',
        ((string[])[_shop!.Error, _shopSidecar.Log, _billing!.Error, _billingSidecar.Log])
            .SelectMany(log => log.Split('\n').TakeLast(20)));
}
