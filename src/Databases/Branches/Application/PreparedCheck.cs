namespace Ccr.Resources.Xa;

/// <summary>Checks whether the second phase of a transaction has ended in a database.</summary>
internal static class PreparedCheck
{
    /// <summary>
    /// True if no prepared branch matches, also on the synchronous standbys. A commit whose wait for them was ended is
    /// visible, and a failover would make its branch prepared again. False also if the database does not respond.
    /// </summary>
    public static async Task<bool> IsGoneAsync(XaDatabase database, Func<PreparedBranch, bool> matches)
    {
        try
        {
            return await database.Source.OpenConnectionAsync().UseAsync(async connection =>
            {
                XaDialect dialect = database.Dialect;
                long started = await dialect.StartedAsync(connection, default).ConfigureAwait(false);
                await dialect.RequirePrimaryAsync(connection).ConfigureAwait(false);
                if ((await dialect.ScanAsync(connection).ConfigureAwait(false)).Any(matches))
                {
                    return false;
                }

                // A pooler can change the server between two statements.
                await dialect.AwaitStandbysAsync(connection, default).ConfigureAwait(false);
                return await dialect.StartedAsync(connection, default).ConfigureAwait(false) == started;
            }).ConfigureAwait(false);
        }
        catch (Exception)
        {
            return false; // the caller checks again, and must not fail a transaction that has committed
        }
    }
}
