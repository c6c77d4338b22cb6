using Ccr;
using Dapper;
using Microsoft.Extensions.Configuration;
using Npgsql;

if (args is not ["before" or "after", string number] || !int.TryParse(number, out int amount))
{
    Console.Error.WriteLine("usage: FromMsdtc before|after AMOUNT");
    return 2;
}

IConfiguration settings = new ConfigurationBuilder().AddEnvironmentVariables().Build();
string[] names = ["checking", "savings"];
Dictionary<string, string> databases = names.ToDictionary(
    name => name,
    name => settings.GetConnectionString(name) ?? $"Host=localhost;Username=shop;Password=shop;Database={name}");
Array.ForEach(names, name => Run(name, "CREATE TABLE IF NOT EXISTS accounts AS SELECT 1 AS id, 100 AS balance"));

try
{
    if (args[0] == "before")
    {
        new FromMsdtc.Before.Bank(NpgsqlFactory.Instance, databases).Save(account: 1, amount);
    }
    else
    {
        // Once in a process, in the place of the MSDTC service. It first finishes what a killed run has left.
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(ccr => ccr
            .UseConfiguration(settings)
            .AddPostgreSql("checking", databases["checking"])
            .AddPostgreSql("savings", databases["savings"]));
        new FromMsdtc.After.Bank(ccr).Save(account: 1, amount);
    }

    return 0;
}
catch (OverdraftException e)
{
    Console.WriteLine(e.Message);
    return 1;
}
finally
{
    Console.WriteLine(string.Join(", ", names.Select(name => $"{name} {Run(name, "SELECT balance FROM accounts")}")));
}

object? Run(string database, string sql)
{
    using NpgsqlConnection connection = new(databases[database]);
    return connection.ExecuteScalar(sql);
}

internal sealed class OverdraftException(string database) : Exception($"Not enough money in {database}.");
