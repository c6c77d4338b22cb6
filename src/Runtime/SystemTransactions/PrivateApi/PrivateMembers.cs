using System.Reflection;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Ccr.Runtime.SystemTransactions.Enlistment;
using Microsoft.Extensions.Logging;

namespace Ccr.SystemTransactions;

/// <summary>Checks the <see cref="NameTable"/> at startup, and before a scope relies on its members.</summary>
internal static class PrivateMembers
{
    private static readonly Lazy<Assembly?> Npgsql = new(() => NpgsqlNames.ConnectionType.LoadType()?.Assembly);

    private static readonly Lazy<string?> WatcherProblem = new(
        static () => FindProblem(
            DotNetNames.Scopes, DotNetNames.Completions, ServiceNames.HttpRequests, NpgsqlNames.Writes,
            NpgsqlNames.OptOuts, MySqlNames.OptOuts, EfCoreNames.Saves, EfCoreNames.Commands)
            ?? WhyRequestsAreUnseen());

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
        if ((EnlistedDrivers.CanCount ? DriverProof.Problem : WhyNoScopes) is { } problem)
        {
            throw new NotSupportedException(problem);
        }
    }

    /// <summary>Rejects a program in which Ccr would miss the work that bypasses a transaction.</summary>
    public static void RequireForWatchers()
    {
        if (WatcherProblem.Value is { } problem)
        {
            throw new NotSupportedException(problem);
        }
    }

    /// <summary>The first problem in the libraries that the program has, loaded or not.</summary>
    public static string? FindProblem(params LibraryUse[] rows) => rows
        .Select(static use => use.LoadLibrary() is { } library ? use.ProblemIn(library) : null)
        .FirstOrDefault(static problem => problem is not null);

    public static void RequireForAssistedMode() => NpgsqlNames.Assisted.Require(Npgsql.Value);

    private static string? WhyRequestsAreUnseen()
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace(always: true);
        return OutsideRequests.SeesRequests() ? null
            : $"Ccr does not see the HTTP requests of .NET {Environment.Version}, so a retry could repeat one. Do not "
                + "turn off System.Net.Http.EnableActivityPropagation. If it is on, update Ccr.";
    }
}
