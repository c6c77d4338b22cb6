using System.Data.Common;
using Ccr.Protocol;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Creates and checks the tables of the outbox, the job queue or the inbox.</summary>
/// <param name="sql">The database's statements.</param>
/// <param name="name">"outbox", "job queue" or "inbox": the name of the row that has their version.</param>
/// <param name="definitions">Creates the tables that are missing.</param>
/// <param name="own">Each table without its prefix, and one of its columns.</param>
internal sealed class MessageTables(
    MessageSql sql, string name, string definitions, params (string Table, string Column)[] own)
{
    public const int Version = 1;

    public string Definitions => definitions;

    private string Versions => $"{sql.Prefix}message_tables";

    private string[] Names => [.. own.Select(one => sql.Prefix + one.Table), Versions];

    public async Task<bool> ExistAsync(DbConnection connection, CancellationToken cancel) =>
        (await CatalogAsync(connection, cancel).ConfigureAwait(false)).HasTables;

    /// <summary>
    /// Creates missing tables, and checks their rights and version. False if their creation is put off.
    /// </summary>
    /// <param name="connection">An open connection without a transaction.</param>
    /// <param name="isNeeded">
    /// If false, an empty database gets no table, because EF Core's EnsureCreated would then skip it.
    /// </param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="InvalidOperationException">The tables cannot be used. The message says what to do.</exception>
    public async Task<bool> ProvideAsync(DbConnection connection, bool isNeeded, CancellationToken cancel)
    {
        try
        {
            Catalog catalog = await CatalogAsync(connection, cancel).ConfigureAwait(false);
            if (!catalog.HasTables)
            {
                if (catalog.IsEmpty && !isNeeded)
                {
                    return false;
                }

                await CreateAsync(connection, catalog, cancel).ConfigureAwait(false);
            }

            // This checks all rights now. A sender that may not delete would repeat its messages for ever.
            IEnumerable<string> allRights =
                from one in own
                let table = sql.Prefix + one.Table
                select $"INSERT INTO {table} SELECT * FROM {table} WHERE 1 = 0; DELETE FROM {table} WHERE 1 = 0; "
                    + $"UPDATE {table} SET {one.Column} = {one.Column} WHERE 1 = 0; ";
            await Sql.ExecuteAsync(
                connection,
                $"{sql.Begin}; INSERT INTO {Versions} VALUES ('{name}', {Version}) {sql.UnlessPresent("name")}; "
                + $"{string.Concat(allRights)}COMMIT", cancel).ConfigureAwait(false);
        }
        catch (DbException e) when (e.SqlState is "42501" or "42000" or "3D000") // no right; no database is named
        {
            throw Unusable(
                $"{Printable.Clause(e.Message)}. A DBA can create them, and grant SELECT, INSERT, UPDATE and DELETE on "
                + $"them (docs/operations/database-setup.md). The script comes from '{SetupCommand(connection)}'.", e);
        }

        await CheckVersionAsync(connection, cancel).ConfigureAwait(false);
        return true;
    }

    /// <exception cref="InvalidOperationException">The tables have another version.</exception>
    public async Task CheckVersionAsync(DbConnection connection, CancellationToken cancel)
    {
        if (await MessageSql.NumbersAsync(
            connection, $"SELECT version FROM {Versions} WHERE name = '{name}'", [], cancel).ConfigureAwait(false)
            is [not Version and long found])
        {
            throw Unusable($"They have version {found}, and this program knows version {Version}. Upgrade Ccr.");
        }
    }

    private async Task CreateAsync(DbConnection connection, Catalog catalog, CancellationToken cancel)
    {
        if (catalog.PublishesAll)
        {
            throw Unusable(
                "The database publishes all its tables, and a new one would stop the subscribers that lack it. Create "
                + "them there and here (docs/operations/database-setup.md). "
                + $"The script comes from '{SetupCommand(connection)}'.");
        }

        if (await sql.WhyHidingAsync(connection, Names, cancel).ConfigureAwait(false) is { } why)
        {
            throw Unusable(why);
        }

        string create = sql.Create(definitions, catalog.HasSchema);
        await TableCreation.RunAsync(() => Sql.CommitAsync(connection, create, cancel)).ConfigureAwait(false);
        if (!(await CatalogAsync(connection, cancel).ConfigureAwait(false)).HasTables)
        {
            throw Unusable("They need the engine InnoDB.");
        }
    }

    private async Task<Catalog> CatalogAsync(DbConnection connection, CancellationToken cancel) => (await Sql.RowsAsync(
        connection, sql.Catalog(Names),
        row => new Catalog(row.Number(0) == Names.Length, row.Number(1) != 0, row.Number(2) != 0, row.Number(3) != 0),
        cancel).ConfigureAwait(false))[0];

    private string SetupCommand(DbConnection connection) =>
        $"{SetupAdvice.SqlCommandOfConnection(connection, sql is MySqlMessages)} --messages";

    private InvalidOperationException Unusable(string why, Exception? inner = null) =>
        new($"The {name}'s tables ({string.Join(", ", Names)}) cannot be used. {why}", inner);

    private sealed record Catalog(bool HasTables, bool IsEmpty, bool PublishesAll, bool HasSchema);
}
