using System.Reflection;
using System.Transactions;
using Ccr.Client;
using Microsoft.Extensions.Logging;

namespace Ccr.SystemTransactions;

/// <summary>Checks the <see cref="NameTable"/> at startup, and before a scope relies on its members.</summary>
internal static class PrivateMembers
{
    private static readonly Lazy<Assembly?> Npgsql = new(() => NpgsqlNames.ConnectionType.LoadType()?.Assembly);

    /// <summary>
    /// The message for rejected scopes. The trial of the enlistments may have failed although no member is missing.
    /// </summary>
    private static string WhyNoScopes => DotNetNames.Drivers.ProblemIn(typeof(Transaction).Assembly)
        ?? DotNetNames.Drivers.WarningFor($".NET {Environment.Version}");

    /// <summary>Checks this process: its runtime, and the libraries that are loaded.</summary>
    public static void Report(LineLog log)
    {
        Report(log, EnlistedDrivers.Known);
        foreach ((LogLevel level, string problem) in NameTable.Problems(NameTable.Rows))
        {
            log.WriteOnce(level, problem);
        }
    }

    /// <summary>The enlistments are checked by a trial, which shows more than the names of their members.</summary>
    public static void Report(LineLog log, RuntimeEnlistments? runtime)
    {
        if (runtime is null)
        {
            log.WarnOnce(WhyNoScopes);
        }
        else if (!runtime.CanReplace)
        {
            log.InformOnce(
                $"Ccr does not change private members of System.Transactions in .NET {Environment.Version}. In "
                + "assisted mode the drivers prepare and commit one after the other, not in parallel.");
        }
    }

    public static void RequireForScopes()
    {
        if (!EnlistedDrivers.CanCount)
        {
            throw new NotSupportedException(WhyNoScopes);
        }
    }

    public static void RequireForAssistedMode() => NpgsqlNames.Assisted.Require(Npgsql.Value);
}
