using Ccr.Style.Tests;
using Microsoft.CodeAnalysis;

namespace Ccr.Snippets;

/// <summary>Each line is one case. It gets the warning that its comment names, or none.</summary>
[Trait("Category", "Integration")]
public sealed class WorkAnalyzerTests
{
    private const string OtherFile = """
        global using System.Data; global using System.Data.Common; global using System.Transactions;
        global using Ccr; global using Ccr.Client; global using Microsoft.EntityFrameworkCore; global using Npgsql;
        global using Microsoft.AspNetCore.Mvc; global using Grpc.Core; global using Dapper;
        global using static Given;
        static class Given
        {
            public const string Put = "UPDATE t SET n = 1", Get = "SELECT 'update' FROM t -- insert";
            public static CcrRuntime ccr; public static NpgsqlConnection given; public static NpgsqlDataSource source;
            public static DbContext db; public static AtomicAction action; public static WebApplication app;
            public static Unit unit; public static IStore store; public static string text; public static int[] ids;
            public static NpgsqlTransaction begun; public static IDbConnection any;
            public static TransactionScope Scope() => new(TransactionScopeAsyncFlowOption.Enabled);
            public static TransactionScope Apart() => new(TransactionScopeOption.Suppress);
            public static int Count(IDbConnection c) => c.ExecuteScalar<int>(Get);
            public static int Change(IDbConnection c) => ids is [] ? Change(c) : c.Execute(Put);
            public static Task Wrap(Func<Task> work) => ccr.RunAsync(_ => work());
        }
        class Unit(NpgsqlConnection c)
        {
            NpgsqlConnection? _lazy;
            public NpgsqlConnection Kept { get; } = c;
            public NpgsqlConnection Lazy => _lazy ??= ccr.OpenNpgsql("a");
            public NpgsqlConnection New => new(text);
            public NpgsqlConnection Loop => Loop;
            public IDbConnection Connect() { var made = new NpgsqlConnection(text); made.Open(); return made; }
        }
        interface IStore { Task KeepAsync(); Task PingAsync(); }
        class Store : IStore { public Task KeepAsync() => db.SaveChangesAsync(); public async Task PingAsync() { } }
        class Generated { public virtual async Task Call(ServerCallContext context) { } }
        """;

    private const string Work = "Task M#() => ccr.RunAsync(async cancel => { $ });", Method = "async Task M#() { $ }";

    [Fact]
    public Task Connections_in_a_work() => CheckAsync(Work, """
        unit.Kept.Execute(Put); unit.Kept.Execute(Put); // CCR101
        var alias = given; alias?.Execute(Put); // CCR101
        begun.Connection.Execute(Put); // CCR101
        if (given.State != ConnectionState.Open) given.Open(); given.Execute(Put); // CCR101
        if (ids is []) given.Open(); given.Execute(Put); // CCR101
        new NpgsqlCommand(Put, given).ExecuteScalar(); // CCR101
        var c = new NpgsqlCommand { Connection = given }; c.CommandText = Put; c.ExecuteReader(); // CCR101
        given.Query<int>("WITH d AS (DELETE FROM t RETURNING n) SELECT n FROM d"); // CCR101
        given.Query<int>("SELECT book(1)"); // CCR101
        given.Query<int>(text); // CCR101
        given.BeginBinaryImport(text); // CCR101
        Change(given); // CCR101
        new Unit(given); // CCR101
        using (Apart()) { } given.Execute(Put); // CCR101
        void Step() => given.Execute(Put); Step(); // CCR101
        using (Apart()) { given.Execute(Put); }
        using var nothing = CcrAmbient.EnterNothing(); given.Execute(Put);
        void Later() => given.Execute(Put); ccr.AfterCommit(Later);
        Count(given); given.Query<int>($"SELECT n FROM {text}"); given.Query<int>(Get + text);
        await given.QueryAsync<int>(new CommandDefinition(Get, cancellationToken: cancel));
        var c = given.CreateCommand(); c.CommandText = Get; c.ExecuteScalar();
        Console.WriteLine(given.Host + nameof(given)); ArgumentNullException.ThrowIfNull(given); given.Close();
        unit.Lazy.Execute(Put); unit.New.Execute(Put); unit.Connect().Execute(Put); any.Execute(Put);
        unit.Loop.Execute(Put);
        var own = new Unit(ccr.OpenNpgsql("a")); own.Kept.Execute(Put);
        void Step(NpgsqlConnection c) => c.Execute(Put); Step(ccr.OpenNpgsql("a"));
        given = ccr.OpenNpgsql("a"); given.Execute(Put);
        given.EnlistTransaction(Transaction.Current); given.Execute(Put);
        ((NpgsqlConnection)ccr.Open("a").Inner).Execute(Put);
        using var c = await source.OpenConnectionAsync(); c.Execute(Put);
        using var c = await ccr.Database("a").Source.OpenConnectionAsync(); c.Execute(Put); // CCR106
        var s = ccr.Database("a").Source; s.CreateCommand(Put).ExecuteNonQuery(); // CCR106
        var c = new NpgsqlConnection($"{text}; enlist = False"); c.Open(); c.Execute(Put); // CCR106
        new MySqlConnector.MySqlConnection(text + ";AutoEnlist=false").Execute(Put); // CCR106
        Change(new NpgsqlConnection(new NpgsqlConnectionStringBuilder { Enlist = false }.ToString())); // CCR106
        NpgsqlDataSource.Create("Enlist=false").OpenConnection().Execute(Put); // CCR106
        Count(ccr.Database("a").Source.OpenConnection()); new NpgsqlConnection("Enlist=true").Execute(Put);
        using var apart = Apart(); ccr.Database("a").Source.OpenConnection().Execute(Put);
        """);

    [Fact]
    public Task Tasks_in_a_work() => CheckAsync(Work, """
        store?.KeepAsync(); // CCR103
        _ = ids is [] ? Task.CompletedTask : store.KeepAsync(); // CCR103
        store.KeepAsync().ConfigureAwait(false); // CCR103
        var all = ids.Select(i => store.KeepAsync()).ToArray(); Console.Write(all.Length); // CCR103
        List<Task> all = []; all.Add(store.KeepAsync()); // CCR103
        var all = new List<Task> { store.KeepAsync() }; _ = Task.WhenAll(all); // CCR103
        Task t; t = store.KeepAsync(); // CCR103
        await Task.Factory.StartNew(async () => await store.KeepAsync()); // CCR103
        await Task.WhenAny(store.KeepAsync(), Task.Delay(1)); // CCR103
        async void Fire() => await store.KeepAsync(); Fire(); // CCR103
        await ccr.RunInSavepointAsync(async _ => { store.KeepAsync(); }); // CCR103
        return store.KeepAsync(); // CCR103
        return await db.SaveChangesAsync();
        List<Task> all = []; all.Add(store.KeepAsync()); foreach (Task t in all) await t;
        await Task.WhenAll(ids.Select(i => store.KeepAsync()));
        await await Task.Factory.StartNew(store.KeepAsync); await Task.Factory.StartNew(store.KeepAsync).Unwrap();
        var t = store.KeepAsync(); await Task.WhenAny(t, Task.Delay(1)); _ = t.ContinueWith(_ => { }); await t;
        store.KeepAsync().GetAwaiter().GetResult(); store.KeepAsync().Wait(); _ = db.SaveChangesAsync().Result;
        var t = store.KeepAsync(); await ccr.RunAsync(_ => t);
        Task t; using (Scope()) { t = store.KeepAsync(); } await t;
        using (Apart()) { _ = store.KeepAsync(); }
        using (ExecutionContext.SuppressFlow()) { _ = Task.Run(store.KeepAsync); }
        db.SavedChanges += async (_, _) => await store.PingAsync();
        """);

    [Fact]
    public Task Scopes_and_entered_transactions() => CheckAsync(Method, """
        var c = given.CreateCommand(); await ccr.RunAsync(_ => c.ExecuteNonQueryAsync()); // CCR101
        Func<CancellationToken, Task> w = _ => given.ExecuteAsync(Put); await ccr.RunAsync(w); // CCR101
        var c = source.CreateConnection(); c.Open(); using var s = Scope(); c.Execute(Put); // CCR101
        var c = source.CreateConnection(); await ccr.RunAsync(_ => c.ExecuteAsync(Put));
        using var s = Scope(); var c = source.OpenConnection(); await ccr.RunAsync(_ => c.ExecuteAsync(Put));
        using var s = Scope(); given.Execute(Put);
        await ccr.RunAsync(async _ => store.KeepAsync()); // CCR103
        await ccr.RunAsync(_ => Task.FromResult(store.KeepAsync())); // CCR103
        using var s = Scope(); _ = store.KeepAsync(); // CCR103
        using (new TransactionScope()) { _ = Task.Run(() => any.Execute(Put)); } // CCR103
        Task t; using (Scope()) { t = db.SaveChangesAsync(); } await t; // CCR103
        Task Inner() { using var s = Scope(); return db.SaveChangesAsync(); } // CCR103
        using var s = Scope(); _ = store.PingAsync(); _ = any.QueryAsync(Get); await store.KeepAsync();
        using (Scope()) { } _ = store.KeepAsync();
        using var s = Apart(); _ = store.KeepAsync();
        using (CcrAmbient.Enter(action)) { _ = store.KeepAsync(); } // CCR103
        Task t; using (CcrAmbient.Enter(action)) { t = store.KeepAsync(); } await t;
        using (CcrAmbient.Enter(action)) { source.OpenConnection().Execute(Put); } // CCR105
        using var e = CcrAmbient.Enter(action); given.Open(); Change(given); // CCR105
        using (CcrAmbient.Enter(action)) { Count(given); ccr.Open("a").Execute(Put); } given.Execute(Put);
        using (CcrAmbient.Enter(action)) using (CcrAmbient.EnterNothing()) { given.Execute(Put); }
        app.MapPost("/no-service", () => given.Execute(Put));
        """);

    [Fact]
    public Task Request_handlers_of_a_service() => CheckAsync("$", """
        void M#(CcrBuilder builder) => builder.ServeAs("a");
        void M#() => app.MapPost("/", (NpgsqlConnection c) => c.Execute(Put)); // CCR105
        void M#() => app.MapPut("/", (NpgsqlDataSource s) => s.CreateCommand(Put).ExecuteNonQuery()); // CCR105
        void M#() => app.MapGroup("/").MapDelete("/", H#); int H#() => unit.Connect().Execute(Put); // CCR105
        void M#() => app.Map("/", http => given.ExecuteAsync(Put)); // CCR105
        class C# : ControllerBase { public int A() => H(); public int B() => H(); int H() => Change(given); } // CCR105
        class C# : Generated { public override async Task Call(ServerCallContext c) => Change(given); } // CCR105
        class C# : ControllerBase { [NonAction] public int A() => Change(given); int B() => Change(given); }
        void M#() => app.MapGet("/", (NpgsqlConnection c) => c.Query(Get).Concat(c.Query(text)));
        void M#() => app.MapPost("/", (DbDataSource s) => s.OpenConnection().Execute(Put));
        void M#() => app.MapPost("/", () => ccr.RunAsync(_ => source.OpenConnection().ExecuteAsync(Put)));
        void M#() => app.MapPost("/", () => Wrap(() => source.OpenConnection().ExecuteAsync(Put)));
        void M#() => app.MapPost("/", () => { using (Apart()) { Change(given); } });
        """);

    [Fact]
    public async Task Top_level_statements_are_checked() => Assert.Equal("CCR101", Assert.Single(
        await UserCode.WarningsOfAsync(UserCode.Compile("ccr.RunAsync(_ => given.ExecuteAsync(Put));", OtherFile))).Id);

    private static async Task CheckAsync(string member, string cases)
    {
        string[][] lines = [.. cases.Split('\n').Select(line => line.Split(" // "))];
        IEnumerable<string> members = lines.Select((line, i) => member.Replace("$", line[0]).Replace("#", $"{i}"));
        Compilation code = UserCode.Compile($"class Cases {{ {string.Join('\n', members)} }}", OtherFile);
        Assert.Empty(UserCode.ErrorsOf(code));
        ILookup<int, Diagnostic> found = (await UserCode.WarningsOfAsync(code))
            .ToLookup(one => one.Location.GetLineSpan().StartLinePosition.Line);
        Finding.None(lines.Index().Where(one => !found[one.Index].Select(w => w.Id).SequenceEqual(one.Item[1..]))
            .Select(one => $"{string.Join(" // ", one.Item)} gets [{string.Join(", ", found[one.Index])}]"));
    }
}
