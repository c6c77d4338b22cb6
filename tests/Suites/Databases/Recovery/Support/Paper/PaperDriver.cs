using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Ccr.Resources.Databases.Tests.Paper;

/// <summary>
/// The server of a kind of database that was made up for a test: accounts in memory, and what is prepared.
/// </summary>
internal sealed class PaperLedger
{
    private static readonly ConcurrentDictionary<string, PaperLedger> All = new(StringComparer.Ordinal);

    public ConcurrentDictionary<string, int> Accounts { get; } = new(StringComparer.Ordinal);

    public ConcurrentDictionary<string, PaperPage> Prepared { get; } = new(StringComparer.Ordinal);

    public static PaperLedger At(string address) => All.GetOrAdd(address, static _ => new PaperLedger());

    public void Commit(PaperPage page)
    {
        foreach ((string account, int change) in page)
        {
            Accounts.AddOrUpdate(account, change, (_, old) => old + change);
        }
    }
}

/// <summary>What a transaction has added to which account.</summary>
internal sealed class PaperPage : List<(string Account, int Change)>;

/// <summary>Its ADO.NET driver.</summary>
internal sealed class PaperFactory : DbProviderFactory
{
    public static readonly PaperFactory Instance = new();

    public override DbConnection CreateConnection() => new PaperConnection();
}

internal sealed class PaperConnection : DbConnection
{
    private ConnectionState _state = ConnectionState.Closed;

    public PaperLedger Ledger => PaperLedger.At(ConnectionString);

    public PaperPage? Page { get; set; }

    [AllowNull]
    public override string ConnectionString { get; set; } = "";

    public override string Database => ConnectionString;

    public override string DataSource => ConnectionString;

    public override string ServerVersion => "1";

    public override ConnectionState State => _state;

    public override void Open() => _state = ConnectionState.Open;

    public override void Close() => (_state, Page) = (ConnectionState.Closed, null);

    public override void ChangeDatabase(string databaseName) => throw new NotSupportedException();

    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
        throw new NotSupportedException();

    protected override DbCommand CreateDbCommand() => new PaperCommand(this);

    protected override void Dispose(bool disposing)
    {
        Close();
        base.Dispose(disposing);
    }
}

/// <summary>Knows one statement: "alice 5" adds 5 to the account of alice.</summary>
internal sealed class PaperCommand(PaperConnection connection) : DbCommand
{
    [AllowNull]
    public override string CommandText { get; set; } = "";

    public override int CommandTimeout { get; set; }

    public override CommandType CommandType { get; set; }

    public override bool DesignTimeVisible { get; set; }

    public override UpdateRowSource UpdatedRowSource { get; set; }

    protected override DbConnection? DbConnection { get; set; } = connection;

    protected override DbParameterCollection DbParameterCollection => throw new NotSupportedException();

    protected override DbTransaction? DbTransaction { get; set; }

    public override int ExecuteNonQuery()
    {
        string[] words = CommandText.Split(' ');
        connection.Page!.Add((words[0], int.Parse(words[1], CultureInfo.InvariantCulture)));
        return 1;
    }

    public override void Cancel()
    {
    }

    public override void Prepare()
    {
    }

    public override object? ExecuteScalar() => throw new NotSupportedException();

    protected override DbParameter CreateDbParameter() => throw new NotSupportedException();

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) => throw new NotSupportedException();
}
