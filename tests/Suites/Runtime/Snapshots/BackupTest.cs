using Ccr.Ccrctl;

namespace Ccr.Runtime.Tests;

/// <summary>Runs ccrctl and PostgreSQL's own programs as the manual does.</summary>
public abstract class BackupTest(Servers servers, ITestOutputHelper output) : SnapshotTest(servers, output)
{
    private const string Admin = "ccr";

    protected string Backup => Path.Combine(Folder, "backup");

    /// <summary>What the last command has printed as its progress and its errors.</summary>
    protected string LastErrors { get; private set; } = "";

    /// <summary>The first database is the store. Returns the output, and after a failure also the errors.</summary>
    protected async Task<string> CcrctlAsync(int code, Db[] databases, params string[] arguments)
    {
        using StringWriter printed = new(), error = new();
        Dictionary<string, string> variables = databases.Skip(1).ToDictionary(
            one => $"ConnectionStrings__{one.Name}",
            one => one.IsMariaDb ? $"mysql://root@127.0.0.1:{one.Gate.Port}/{one.Own}" : one.Text);
        variables["CCR_STORE"] = databases[0].Text;
        Terminal pipe =
            new(printed, error, TextReader.Null, interactive: false) { Variable = variables.GetValueOrDefault };
        int actual = await CommandLine.RunAsync(arguments, pipe, CancellationToken.None);
        LastErrors = $"{error}";
        Output.WriteLine($"{printed}{error}");
        Assert.True(code == actual, $"exit code {actual}: {printed}{error}");
        return code == ExitCodes.Done ? $"{printed}" : $"{printed}{error}";
    }

    /// <summary>Restores the dumps into new databases, as an administrator.</summary>
    protected Task<Db[]> RestoreAsync(string backup, params string[] names) => RestoreAsync(backup, names, Admin);

    /// <summary>Restores the dumps as the owner of the new databases. Only an administrator keeps the owners.</summary>
    protected async Task<Db[]> RestoreAsync(string backup, string[] names, string user)
    {
        string[] owners = user == Admin ? [] : ["--no-owner"];
        List<Db> restored = [];
        foreach (string name in names)
        {
            Db empty = await DatabaseAsync(name);
            await empty.AskAsync($"DROP TABLE t; ALTER DATABASE {empty.Own} OWNER TO {user}");
            await new TestCommand(
            [
                "pg_restore", "--exit-on-error", .. owners, "-h", "127.0.0.1", "-p", $"{PostgreSql.Port}",
                "-U", user, "-d", empty.Own, Path.Combine(backup, $"{name}.dump"),
            ]).RunAsync();
            restored.Add(empty with { User = user });
        }

        return [.. restored];
    }

    /// <summary>Returns the summary that all agree on.</summary>
    protected static async Task<string> AssertWholeAsync(Db[] databases)
    {
        Assert.DoesNotContain(true, await Task.WhenAll(databases.Select(one => one.HasPreparedAsync())));
        return Assert.Single((await Task.WhenAll(databases.Select(one => one.AskAsync(Summary)))).Distinct());
    }
}
