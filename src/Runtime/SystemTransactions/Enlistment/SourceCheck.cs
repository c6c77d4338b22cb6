using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>What can be seen of a database before it is used.</summary>
internal static class SourceCheck
{
    /// <summary>Npgsql and MySqlConnector enlist by themselves unless told not to: then two would decide.</summary>
    public static void DoesNotEnlist(XaDatabase database)
    {
        if (database.TwoPhase?.EnlistSettingOf(DriverOf(database.Source)) is not { } setting)
        {
            return;
        }

        if (DriverSettings.Of(database.Source).IsOn(setting))
        {
            throw new ArgumentException(
                $"The source of '{database.Name}' enlists by itself: set {setting}=false in its connection string. (In "
                + "assisted mode the application's own connections keep it on.)");
        }
    }

    /// <summary>Another driver, or a wrapper around Npgsql, hides the notices of PostgreSQL.</summary>
    public static void WarnOfOtherDriver(XaDatabase database, LineLog log)
    {
        if (database.TwoPhase is { NeedsNotices: true } && DriverOf(database.Source) != NpgsqlNames.Notices.Library)
        {
            using DbConnection connection = database.Source.CreateConnection();
            if (NpgsqlNames.NoticeEvent.In(connection.GetType()) is null)
            {
                log.WarnOnce(
                    $"The connections of '{database.Name}' are not Npgsql's, so Ccr cannot see that a wait for a "
                    + "synchronous standby was cancelled. A failover can then split a transaction. If the server has "
                    + "such standbys, use a data source of Npgsql.");
            }
        }
    }

    /// <summary>Assisted mode knows the names that Npgsql gives.</summary>
    public static void IsAssistable(XaDatabase database)
    {
        if (database.IsOnePhase)
        {
            throw new InvalidOperationException(
                $"'{database.Name}' is a one-phase database, and in assisted mode the drivers prepare every database. "
                + "Open all databases of the transaction through Ccr (managed mode).");
        }

        if (!database.Dialect.NamesScopes)
        {
            throw new InvalidOperationException(
                $"'{database.Name}' is {database.Dialect.Product}, and assisted mode supports only PostgreSQL with "
                + "Npgsql: other drivers do not name their prepared branches after the transaction. Open it through "
                + "Ccr (managed mode).");
        }
    }

    /// <summary>MySql.Data has no source class: its factory makes the default one of .NET.</summary>
    private static string DriverOf(DbDataSource source)
    {
        using DbConnection? connection =
            source.GetType().Assembly == typeof(DbDataSource).Assembly ? source.CreateConnection() : null;
        return ((object?)connection ?? source).GetType().Assembly.GetName().Name ?? "";
    }
}
