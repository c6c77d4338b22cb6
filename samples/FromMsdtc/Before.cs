using System.Data.Common;
using System.Transactions;
using Dapper;

namespace FromMsdtc.Before;

/// <summary>With SQL Server's driver, the second connection promotes the transaction to MSDTC.</summary>
internal sealed class Bank(DbProviderFactory driver, IReadOnlyDictionary<string, string> connectionStrings)
{
    public void Save(int account, int amount)
    {
        using TransactionScope scope = new();
        Book("savings", account, amount);
        Book("checking", account, -amount);
        scope.Complete();
    }

    private void Book(string database, int account, int amount)
    {
        using DbConnection connection = driver.CreateConnection()!;
        connection.ConnectionString = connectionStrings[database];
        connection.Open();
        int booked = connection.Execute(
            "UPDATE accounts SET balance = balance + @amount WHERE id = @account AND balance + @amount >= 0",
            new { account, amount });
        if (booked == 0)
        {
            throw new OverdraftException(database);
        }
    }
}
