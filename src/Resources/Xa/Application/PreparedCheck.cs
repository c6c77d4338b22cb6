namespace Ccr.Resources.Xa;

/// <summary>Asks a database whether the second phase of a transaction is over there.</summary>
internal static class PreparedCheck
{
    /// <summary>True if no prepared branch matches. False also if the database does not answer.</summary>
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
            return false; // the caller asks again, and must not fail a transaction that has committed
        }
    }
}
