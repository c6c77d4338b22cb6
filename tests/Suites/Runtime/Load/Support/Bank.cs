using System.Globalization;

namespace Ccr.Load.Tests;

/// <summary>A database of one test, with 1,000 accounts. Its user has the same name, and is no superuser.</summary>
public sealed record Bank(string Name, bool IsMySql, string Own, int Port, Func<string, Task<string>> AskAsync)
{
    /// <summary>More settings of the connection string.</summary>
    public string More { get; init; } = "";

    public string Text => $"Host=127.0.0.1;Port={Port};Username={Own};Database={Own};{More}";

    public string[] Settings =>
        [$"Ccr:Databases:{Name}:Kind={(IsMySql ? "mysql" : "postgresql")}", $"ConnectionStrings:{Name}={Text}"];

    public async Task<int> NumberAsync(string query) => int.Parse(await AskAsync(query), CultureInfo.InvariantCulture);

    public async Task<bool> HasPreparedAsync() => await AskAsync(
        IsMySql ? "XA RECOVER" : "SELECT gid FROM pg_prepared_xacts WHERE database = current_database()") != "";
}
