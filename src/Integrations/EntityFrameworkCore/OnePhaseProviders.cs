using Ccr.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.Logging;

namespace Ccr.EntityFrameworkCore;

/// <summary>Adapts the providers of one-phase databases to a connection that joins transactions by itself.</summary>
internal static class OnePhaseProviders
{
    /// <summary>
    /// Turns off two warnings. Otherwise SQLite's provider throws in a TransactionScope, and warns of a connection of
    /// another class.
    /// </summary>
    public static void IgnoreWarnings(DbContextOptionsBuilder options, RelationalOptionsExtension provider)
    {
        Type? events = EfCoreNames.ConnectionWarning.TypeIn(provider.GetType().Assembly);
        EventId[] own = EfCoreNames.ConnectionWarning.StaticValueIn(events) is EventId id ? [id] : [];
        options.ConfigureWarnings(warnings => warnings.Ignore([RelationalEventId.AmbientTransactionWarning, .. own]));
    }
}
