using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests.Drivers;

/// <summary>A program in Python joins by importing the package.</summary>
[Trait("Category", "Integration")]
[Needs(Wheel)]
public sealed class PythonDriverTests(Servers servers) : ClientTest(servers)
{
    [Theory]
    [InlineData("psycopg", Psycopg)]
    [InlineData("asyncpg", Asyncpg)]
    [InlineData("sqlalchemy", Psycopg2, SqlAlchemy)]
    public async Task It_commits_all_or_nothing_with(string library, params string[] modules)
    {
        Prerequisites.Require(modules);
        await Folder.InstallWheelAsync();
        await AssertAllOrNothingAsync(Python, "all_or_nothing.py", library);
    }
}
