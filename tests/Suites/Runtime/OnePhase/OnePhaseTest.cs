using System.Transactions;
using Ccr.Client;
using Dapper;
using Microsoft.Data.Sqlite;

namespace Ccr.Runtime.Tests;

/// <summary>Tests with SQLite files, each with a table t.</summary>
public abstract class OnePhaseTest(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    /// <summary>Ccr does not read the SQL that follows a trigger's body.</summary>
    protected const string Hidden = "CREATE TRIGGER hide AFTER DELETE ON t BEGIN SELECT 1; END; ";

    /// <summary>The connection string of the database "cart".</summary>
    protected string Cart => field ??= CreateFile("cart");

    protected static string[] CartIn(string file) =>
        ["Ccr:Databases:cart:Kind=SQLite", $"ConnectionStrings:cart={file}"];

    protected static string? Ask(string file, string sql)
    {
        using SqliteConnection connection = new($"{file};Pooling=false");
        return connection.ExecuteScalar<string>(sql);
    }

    protected static string? RowsOf(string file) => Ask(file, "SELECT group_concat(id) FROM t");

    /// <summary>Inserts the row in this order, in one scope.</summary>
    protected static async Task SaveAsync(CcrRuntime ccr, int row, params string[] databases)
    {
        using TransactionScope scope = Scope();
        foreach (string database in databases)
        {
            await InsertAsync(await ccr.OpenAsync(database), row);
        }

        scope.Complete();
    }

    protected static async Task RejectedAsync(Func<Task> work, params string[] words)
    {
        Exception error = await Assert.ThrowsAnyAsync<Exception>(work);
        Assert.All(words, word => Assert.Contains(word, error.Message, StringComparison.Ordinal));
        Assert.False(TransientErrors.IsTransient(error));
    }

    protected string CreateFile(string name)
    {
        string file = $"Data Source={Folder}/{name}.db";
        Ask(file, "CREATE TABLE t (id int PRIMARY KEY)");
        return file;
    }

    protected async Task<CcrRuntime> StartWithCartAsync(Db[] others, Action<CcrBuilder>? more = null) =>
        CcrOf(await StartReplicaAsync(DefaultsOf(others), ccr =>
        {
            ccr.AddSqlite("cart", Cart);
            more?.Invoke(ccr);
        }));
}
