namespace Ccr.Resources.Xa;

/// <summary>Checks whether the second phase of a transaction has ended in a database.</summary>
internal static class PreparedCheck
{
    /// <summary>True if no prepared branch matches. False also if the database does not respond.</summary>
    public static async Task<bool> IsGoneAsync(XaDatabase database, Func<PreparedBranch, bool> matches)
    {
        try
        {
            return await database.Source.OpenConnectionAsync().UseAsync(async connection =>
            {
                await database.Dialect.RequirePrimaryAsync(connection).ConfigureAwait(false);
                return !(await database.Dialect.ScanAsync(connection).ConfigureAwait(false)).Any(matches);
            }).ConfigureAwait(false);
        }
        catch (Exception)
        {
            return false; // the caller checks again, and must not fail a transaction that has committed
        }
    }
}
