using Ccr.Ccrctl;
using MySqlConnector;

namespace Ccr.Runtime.Tests;

/// <summary>Does what a DBA does with the output of "ccrctl sql".</summary>
internal static class SetupScript
{
    public static async Task<string> PrintAsync(params string[] words)
    {
        StringWriter printed = new();
        Terminal terminal = new(printed, printed, TextReader.Null, interactive: false);
        Assert.True(await CommandLine.RunAsync(["sql", .. words], terminal, default) == 0, $"{printed}");
        return printed.ToString();
    }

    public static async Task RunAsync(Db database, string user, params string[] options)
    {
        string engine = !database.IsMariaDb ? "postgresql"
            : (await database.AskAsync("SELECT version()")).Contains("MariaDB", StringComparison.Ordinal) ? "mariadb"
            : "mysql";
        string script = await PrintAsync([engine, "--user", user, .. options]);
        if (database.IsMariaDb)
        {
            await using MySqlConnection admin = new($"{database.Text};AllowUserVariables=true;Pooling=false");
            await admin.ExecuteAsync(script);
        }
        else
        {
            await database.AskAsync(script);
        }
    }
}
