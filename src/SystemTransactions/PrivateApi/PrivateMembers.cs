using System.Reflection;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>The private members that the classes of this directory use, and the startup check of all drivers.</summary>
internal static class PrivateMembers
{
    private const string Namespace = "System.Transactions";

    private static readonly PrivateUse Enlistments = new(
        PrivateUse.Transactions,
        "Finds the enlisted drivers, and [calls them in parallel](../../../docs/adr/0015-drivers-side-by-side.md).",
        "Ccr cannot see which drivers have enlisted by themselves, so assisted mode is stricter and slower.",
        $"{Namespace}.Transaction _internalTransaction",
        $"{Namespace}.InternalTransaction _phase0Volatiles _phase1Volatiles _innerException _asyncCommit");

    private static readonly PrivateUse Suspended = new(
        PrivateUse.Transactions, "Finds the transactions that inner scopes have suspended.",
        "Only a timeout ends an inner scope's wait for the connection of an outer one.",
        $"{Namespace}.TransactionScope _savedCurrentScope _savedCurrent");

    private static readonly PrivateUse Votes = new(
        "Npgsql", "Votes for an enlisted connection that has failed.",
        "In assisted mode a connection that fails to prepare keeps its locks until it is closed.",
        "Npgsql.VolatileResourceManager _connector", "Npgsql.Internal.NpgsqlConnector IsReady IsBroken");

    public static PrivateUse[] Table => [Enlistments, Suspended, Votes];

    /// <summary>Checks this process: its runtime, and the drivers that are loaded.</summary>
    public static void Report(LineLog log)
    {
        Report(
            log.Warn, log.InformOnce, EnlistedDrivers.Known,
            Array.Find(AppDomain.CurrentDomain.GetAssemblies(), assembly => assembly.GetName().Name == "Npgsql"));
        PrivateUse.Report([Suspended, .. XaPrivateApi.Table], log.WarnOnce, log.InformOnce);
    }

    /// <summary>These uses are checked by a trial, which shows more than the names of their members.</summary>
    public static void Report(Action<string> warn, Action<string> inform, RuntimeEnlistments? runtime, Assembly? npgsql)
    {
        string dotnet = $".NET {Environment.Version}";
        if (runtime is null)
        {
            warn(Enlistments.WarningFor(dotnet));
            return;
        }

        if (!CurrentScope.IsKnown)
        {
            warn(CurrentScope.Use.WarningFor(dotnet));
        }

        if (!runtime.CanReplace)
        {
            inform($"Ccr does not change private members of System.Transactions in {dotnet}. In assisted mode the "
                + "drivers prepare and commit one after the other, not in parallel.");
        }

        if (!runtime.CanVote || (npgsql is not null && Votes.MissingIn(npgsql).Any()))
        {
            warn(Votes.WarningFor(runtime.CanVote ? $"{npgsql!.FullName}" : dotnet));
        }
    }
}
