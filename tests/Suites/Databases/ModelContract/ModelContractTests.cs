using Ccr.Databases.Testing;

namespace Ccr.ModelContract.Tests;

/// <summary>The application simulator's databases and the real servers give the same results.</summary>
[Trait("Category", "Integration")]
public sealed class ModelContractTests
{
    public static IEnumerable<object[]> Scripts(string names) =>
        names.Split(' ').SelectMany(name => new object[][] { [name, false], [name, true] });

    [Theory]
    [MemberData(nameof(Scripts), "Transactions Sessions CrashAndClone Standby Snapshots")]
    public async Task PostgreSql(string script, bool isReal)
    {
        bool hasStandby = script == nameof(PostgreSqlContract.Standby);
        await using IContractServer server =
            isReal ? await RealPostgreSql.StartAsync(hasStandby) : new ModelServer(isPostgreSql: true, hasStandby);
        await RunAsync(server, typeof(PostgreSqlContract), script);
    }

    [Theory]
    [MemberData(nameof(Scripts), "Transactions SessionsAndCrash Snapshots")]
    public async Task MariaDb(string script, bool isReal)
    {
        await using IContractServer server = isReal
            ? new RealMariaDb(await MariaDbInstance.StartNewAsync())
            : new ModelServer(isPostgreSql: false, hasStandby: false);
        await RunAsync(server, typeof(MariaDbContract), script);
    }

    private static async Task RunAsync(IContractServer server, Type contract, string name)
    {
        await using ContractScript script = new(server);
        await script.RunAsync((string)contract.GetField(name)!.GetValue(null)!);
    }
}
