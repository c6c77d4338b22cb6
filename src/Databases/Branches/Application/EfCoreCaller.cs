using System.Diagnostics;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Detects whether EF Core is the caller. EF Core's provider for PostgreSQL does not check the ambient transaction on a
/// connection that shows Enlist=false, so the connection makes those checks (docs/internals/adr/0018). This class reads
/// the stack, which is slow, so it is used only in rare states.
/// </summary>
internal static class EfCoreCaller
{
    private const string EfCore = "Microsoft.EntityFrameworkCore.";

    private static readonly string[] SkippedNamespaces = ["Ccr.Resources.Xa.", "System.", "Npgsql."];

    public static bool IsCalling => Types().Any();

    public static bool IsMigrating =>
        Types().Any(type => type.StartsWith($"{EfCore}Migrations.", StringComparison.Ordinal));

    /// <summary>
    /// Throws if EF Core is about to create or drop the database. Its providers would cast the connection to the
    /// driver's class next.
    /// </summary>
    public static void ThrowIfAdministering(string database)
    {
        if (new StackTrace(fNeedFileInfo: false).GetFrames().Select(DiagnosticMethodInfo.Create).Any(method =>
            method is { DeclaringTypeName: { } type }
            && (method.Name == EfCoreNames.AdminConnection.Name || method.Name == EfCoreNames.MasterConnection.Name)
            && type.Contains(".EntityFrameworkCore.", StringComparison.Ordinal)))
        {
            throw new InvalidOperationException(
                $"EF Core cannot create or drop the database {database} through this connection. Register the context "
                + "with UseCcr of the package Ccr.EntityFrameworkCore, or use a connection string for this step.");
        }
    }

    /// <summary>EF Core's frames up to the first one of the application or of another library.</summary>
    private static IEnumerable<string> Types() => new StackTrace(fNeedFileInfo: false).GetFrames()
        .Select(frame => DiagnosticMethodInfo.Create(frame)?.DeclaringTypeName).OfType<string>()
        .Where(type => !SkippedNamespaces.Any(prefix => type.StartsWith(prefix, StringComparison.Ordinal)))
        .TakeWhile(type => type.StartsWith(EfCore, StringComparison.Ordinal));
}
