using System.Data.Common;
using System.Transactions;
using Ccr;
using Dapper;

namespace FromMsdtc.After;

/// <summary>Ccr gives the connections, and coordinates their transaction.</summary>
internal sealed class Bank(CcrRuntime ccr)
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
        using DbConnection connection = ccr.CreateConnection(database);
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
