using Ccr.Style.Tests;
using Microsoft.CodeAnalysis;

namespace Ccr.Snippets;

/// <summary>Each rule finds its mistake, and is silent on the right code next to it.</summary>
[Trait("Category", "Integration")]
public sealed class AnalyzerTests
{
    private const string RulesPage = "docs/dotnet/testing.md";

    private const string Insert = """.ExecuteAsync("INSERT")""";
    private const string Flow = "TransactionScopeAsyncFlowOption", Save = "await db.SaveChangesAsync();";

    [Theory]
    [InlineData("CCR101", $"await ccr.RunAsync(async _ => await injected{Insert});")]
    [InlineData("CCR101", $"await runner.RunAsync(_ => own{Insert}, commitIf: rows => rows > 0);")]
    [InlineData("CCR101", $"DbConnection c = await source.OpenConnectionAsync(); await ccr.RunAsync(_ => c{Insert});")]
    [InlineData("CCR101", $"await ccr.RunAsync(Work); Task Work(CancellationToken _) => own{Insert};")]
    [InlineData("", $"await ccr.RunAsync(async c => await (await ccr.OpenAsync(\"a\", c)){Insert});")]
    [InlineData("", $"var c = ccr.CreateConnection(\"a\"); await ccr.RunAsync(_ => c{Insert});")]
    [InlineData("", $"var c = ccr.OpenNpgsql(\"a\"); await ccr.RunAsync(_ => c{Insert});")]
    [InlineData("", $"await ccr.RunAsync(async _ => {{ await own.OpenAsync(); await own{Insert}; }});")]
    [InlineData("", $"await ccr.RunAsync(async _ => ccr.AfterCommit(() => own{Insert}));")]
    [InlineData("CCR102", $"using var s = new TransactionScope(); {Save}")]
    [InlineData("CCR102", $"using (new TransactionScope({Flow}.Suppress)) {{ {Save} }}")]
    [InlineData("CCR102", "using TransactionScope s = new(); await using var c = ccr.CreateConnection(\"a\");")]
    [InlineData("", $"using var s = new TransactionScope({Flow}.Enabled); {Save}")]
    [InlineData("", $"using (new TransactionScope()) {{ db.SaveChanges(); }} {Save}")]
    [InlineData("", $"var s = new TransactionScope(); s.Dispose(); {Save}")]
    [InlineData("", $"using var s = new TransactionScope(); Func<Task> later = async () => {{ {Save} }};")]
    [InlineData("CCR103", "await ccr.RunAsync(async _ => { db.SaveChangesAsync(); });")]
    [InlineData("CCR103", "await ccr.RunAsync(async c => { _ = Task.Run(() => db.SaveChanges()); });")]
    [InlineData("CCR103", "await ccr.RunAsync(async _ => { var saving = db.SaveChangesAsync(); });")]
    [InlineData("CCR103", $"await ccr.RunAsync(async _ => new List<int>().ForEach(async i => {{ {Save} }}));")]
    [InlineData("", "await ccr.RunAsync(async _ => { var t = db.SaveChangesAsync(); await Task.WhenAll(t); });")]
    [InlineData("", "await ccr.RunAsync(_ => db.SaveChangesAsync()); _ = db.SaveChangesAsync();")]
    public async Task A_statement_gets_its_warning(string rule, string statements)
    {
        Compilation code = UserCode.Compile($$"""
            using System.Data.Common; using System.Transactions; using Ccr; using Ccr.Client; using Dapper;
            using Ccr.Resources.Xa; using Microsoft.EntityFrameworkCore; using Npgsql;
            class Shop(NpgsqlConnection injected, CcrRuntime ccr, ICcrRunner runner, NpgsqlDataSource source)
            {
                async Task SellAsync(NpgsqlConnection own, DbContext db) { {{statements}} }
            }
            """);
        Assert.Empty(UserCode.ErrorsOf(code));
        Assert.Equal(rule, string.Join(' ', (await UserCode.WarningsOfAsync(code)).Select(found => found.Id)));
    }

    [Theory]
    [InlineData("IRabbitMqHandler", "ReceivedMessage")]
    [InlineData("IMessageHandler", "OutboxMessage")]
    [InlineData("Ccr.Nats.INatsHandler", "Ccr.Nats.NatsMessage")]
    public async Task The_handler_of_a_consumer_is_work(string handler, string message)
    {
        Compilation code = UserCode.Compile($$"""
            using Ccr; using Ccr.Messaging; using Dapper; using Npgsql;
            class Billing(NpgsqlConnection injected, ICcrOutbox outbox) : {{handler}}
            {
                public async Task HandleAsync({{message}} message, CancellationToken cancel)
                {
                    await injected{{Insert}};
                    _ = outbox.SendAsync("invoices", message.Body);
                }

                public Task OtherAsync() => injected{{Insert}};
            }
            """);
        Assert.Empty(UserCode.ErrorsOf(code));
        Assert.Equal(["CCR101", "CCR103"], (await UserCode.WarningsOfAsync(code)).Select(found => found.Id).Order());
    }

    [Fact]
    public async Task The_samples_get_no_warning()
    {
        foreach (IGrouping<string?, SourceFile> sample in Repository.CSharp.Where(file => file.IsIn("samples"))
            .GroupBy(file => Path.GetDirectoryName(file.Path)))
        {
            Finding.None((await UserCode.WarningsOfAsync(UserCode.Compile([.. sample.Select(file => file.Text)])))
                .Select(found => $"{sample.Key}: {found}"));
        }
    }

    [Fact]
    public async Task Each_rule_has_a_section_with_the_mistake_and_the_fix()
    {
        foreach (string rule in UserCode.Analyzers.SelectMany(one => one.SupportedDiagnostics).Select(one => one.Id))
        {
            Piece[] pieces = [.. ManualPage.PiecesOf(RulesPage).Where(piece => RuleOf(piece) == rule)];
            Assert.Equal(2, pieces.Length);
            Assert.Contains($" {rule} ", Assert.Single(await CSharpPieces.CheckAsync(pieces)));
            Assert.Single(await CSharpPieces.CheckAsync(pieces[..1]));
        }
    }

    /// <summary>The rule in whose section a piece stands, or null.</summary>
    internal static string? RuleOf(Piece piece) => piece.Page != RulesPage ? null
        : ManualPage.Read(RulesPage).Split('\n').Take(piece.Line)
            .LastOrDefault(line => line.StartsWith("### CCR", StringComparison.Ordinal))?["### ".Length..];
}
