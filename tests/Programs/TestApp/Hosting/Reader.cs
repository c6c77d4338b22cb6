using System.Data.Common;

namespace Ccr.TestApp.Hosting;

/// <summary>The mode "read". It prints a line for each snapshot, with a summary of each database's rows.</summary>
internal static class Reader
{
    public static async Task RunAsync(CcrRuntime ccr, string[] databases)
    {
        while (true)
        {
            Console.WriteLine(string.Join(
                ',', await ccr.ReadAsync(databases, _ => Task.WhenAll(databases.Select(SummaryAsync)))));
        }

        async Task<object?> SummaryAsync(string database)
        {
            await using DbCommand query = (await ccr.OpenAsync(database)).CreateCommand();
            query.CommandText = "SELECT concat(count(*), ' ', sum(id)) FROM t";
            return await query.ExecuteScalarAsync();
        }
    }
}
