using Ccr.Ccrctl;
using Ccr.Databases.Testing;

namespace Ccr.Snippets;

/// <summary>PostgreSQL takes every piece of SQL in the manual.</summary>
public sealed class SqlTests
{
    [Fact]
    public async Task PostgreSql_takes_every_piece()
    {
        Piece[] pieces = [.. ManualPage.All.SelectMany(ManualPage.PiecesOf).Where(p => p.Language == "sql")];
        Assert.NotEmpty(pieces);
        await using PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync();
        await cluster.ExecuteAsync("CREATE ROLE program; CREATE ROLE manager; CREATE ROLE shop");
        await cluster.ExecuteAsync("CREATE DATABASE orders");
        await cluster.ExecuteAsync("CREATE TABLE accounts (id int PRIMARY KEY, balance int)");
        StringWriter setup = new();
        Terminal terminal = new(setup, setup, TextReader.Null, interactive: false);
        await CommandLine.RunAsync(["sql", "postgresql", "--user", "program", "--messages"], terminal, default);
        await cluster.ExecuteAsync(setup.ToString());
        foreach (Piece piece in pieces)
        {
            string sql = string.Join('\n', piece.Lines);
            Exception? refused = await Record.ExceptionAsync(() => cluster.ExecuteAsync(sql));
            Assert.True(refused is null, $"{piece.At}: {refused?.Message}");
        }
    }
}
