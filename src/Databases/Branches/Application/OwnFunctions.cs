using System.Collections.Concurrent;
using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Application;

/// <summary>Looks up in a database's catalog whether a function may write.</summary>
internal static class OwnFunctions
{
    private const int KeptMs = 60_000, KeptMax = 10_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private static readonly ConditionalWeakTable<XaDatabase, ConcurrentDictionary<string, (bool, long)>> Known = [];

    /// <summary>True also if the catalog cannot be read.</summary>
    /// <param name="database">The database.</param>
    /// <param name="names">In lower case, and without schemas.</param>
    public static async ValueTask<bool> MayWriteAsync(XaDatabase database, IEnumerable<string> names)
    {
        foreach (string name in database.TwoPhase?.WritingFunctionQuery is null ? [] : names)
        {
            ConcurrentDictionary<string, (bool MayWrite, long AtMs)> known = Known.GetOrCreateValue(database);
            if (!known.TryGetValue(name, out var function) || database.Time.NowMs() - function.AtMs > KeptMs)
            {
                if (await AskAsync(database, name).ConfigureAwait(false) is not { } mayWrite)
                {
                    return true;
                }

                if (known.Count >= KeptMax)
                {
                    known.Clear();
                }

                known[name] = function = (mayWrite, database.Time.NowMs());
            }

            if (function.MayWrite)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The transaction that asks may hold the last connection of the pool.</summary>
    private static async Task<bool?> AskAsync(XaDatabase database, string name)
    {
        using Deadline enough = new(Timeout, database.Time, CancellationToken.None);
        try
        {
            ValueTask<DbConnection> opening = database.Pool.Driver.CanBypass
                ? database.Pool.Driver.OpenUnpooledAsync(enough.Token)
                : database.Pool.Driver.OpenAsync(enough.Token);
            return await opening.UseAsync(connection => Sql.RowsAsync(
                connection, database.TwoPhase!.WritingFunctionQuery!, static _ => true, enough.Token,
                new Parameter("name", name))).ConfigureAwait(false) is [_, ..];
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return null;
        }
    }
}
