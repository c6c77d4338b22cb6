namespace Ccr.Runtime.Tests;

/// <summary>A database of one test with a table t, behind a gate.</summary>
/// <param name="Name">What the program calls it.</param>
/// <param name="IsMariaDb">Or PostgreSQL.</param>
/// <param name="Own">What its server calls it.</param>
/// <param name="Gate">Programs and managers go through it.</param>
/// <param name="AskAsync">Executes a statement past the gate, and gives the first value.</param>
public sealed record Db(string Name, bool IsMariaDb, string Own, TcpProxy Gate, Func<string, Task<string>> AskAsync)
{
    public string User { get; init; } = IsMariaDb ? "root" : "ccr";

    public string Text => $"Host=127.0.0.1;Port={Gate.Port};Username={User};Database={Own}"
        + (IsMariaDb ? ";SslMode=None" : ";SSL Mode=Disable;GSS Encryption Mode=Disable");

    public string[] Settings =>
        [$"Ccr:Databases:{Name}:Kind={(IsMariaDb ? "MariaDB" : "Postgres")}", $"ConnectionStrings:{Name}={Text}"];

    /// <summary>Words of the statement that commits a prepared branch.</summary>
    public string SecondPhase => IsMariaDb ? "XA COMMIT" : "COMMIT PREPARED";

    /// <summary>Words of the statement with which a program decides.</summary>
    public string Deciding => IsMariaDb ? "ONE PHASE" : "SAVEPOINT decided";

    public async Task<bool> HasAsync(int row) => await AskAsync($"SELECT count(*) FROM t WHERE id = {row}") == "1";

    public async Task<bool> HasPreparedAsync() => await AskAsync(
        IsMariaDb ? "XA RECOVER" : "SELECT gid FROM pg_prepared_xacts WHERE database = current_database()") != "";

    public async Task<bool> HasDecisionTableAsync() =>
        await AskAsync(IsMariaDb ? "SHOW TABLES LIKE 'ccr%'" : "SELECT to_regclass('ccr.decisions')::text") != "";
}
