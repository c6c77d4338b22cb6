using System.Reflection;
using Ccr.Client;

namespace Ccr.SystemTransactions;

/// <summary>Logs what does not work because private members of the runtime or of Npgsql are not used.</summary>
internal static class PrivateMembers
{
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public;

    /// <summary>Checks this process: its runtime, and Npgsql if that is loaded.</summary>
    public static void Report(LineLog log) => Report(
        log.Warn, log.InformOnce, EnlistedDrivers.Known,
        Array.Find(AppDomain.CurrentDomain.GetAssemblies(), assembly => assembly.GetName().Name == "Npgsql"));

    public static void Report(Action<string> warn, Action<string> inform, RuntimeEnlistments? runtime, Assembly? npgsql)
    {
        string dotnet = $".NET {Environment.Version}";
        if (runtime is null)
        {
            warn($"Ccr does not find the private members of System.Transactions that it knows in {dotnet}. It "
                + "cannot see which drivers have enlisted by themselves, so assisted mode is stricter and slower. "
                + "Update Ccr.");
            return;
        }

        if (!CurrentScope.IsKnown)
        {
            warn($"Ccr cannot see the current TransactionScope in {dotnet}. So it only warns if a task of a failed "
                + "attempt of RunAsync writes, and does not reject that. Update Ccr.");
        }

        if (!runtime.CanReplace)
        {
            inform($"Ccr does not change private members of System.Transactions in {dotnet}. In assisted mode the "
                + "drivers prepare and commit one after the other, not in parallel.");
        }

        if ((!runtime.CanVote ? dotnet : npgsql is null || HasMembers(npgsql) ? null : npgsql.FullName) is { } changed)
        {
            warn($"Ccr does not find the private members that it knows in {changed}. In assisted mode a "
                + "connection that fails to prepare keeps its locks until it is closed. Update Ccr.");
        }
    }

    /// <summary>Those by which <see cref="EnlistedDrivers"/> sees that a connection is idle.</summary>
    private static bool HasMembers(Assembly npgsql) =>
        npgsql.GetType("Npgsql.VolatileResourceManager")?.GetField("_connector", Members)?.FieldType is { } session
        && session.GetProperty("IsReady", Members) is not null && session.GetProperty("IsBroken", Members) is not null;
}
