using System.Reflection;
using Microsoft.Extensions.Logging;

namespace Ccr.Client;

/// <summary>
/// Every member and type of another assembly that Ccr finds by name. The directory Table has the rows. One test rejects
/// any other lookup, and another compares the rows with docs/dotnet/hosting.md.
/// </summary>
internal static class NameTable
{
    /// <summary>Why the rows suppress the trimmer's warnings about the members that they keep.</summary>
    public const string OnlyKept = "The trimmer keeps all members of a kind. Ccr calls only those that it names.";

    /// <summary>What happens without the members by which Ccr sees the work that bypasses a transaction.</summary>
    public const string NoStart = "Ccr does not start.";

    public static LibraryUse[] Rows =>
    [
        .. DotNetNames.Rows, .. NpgsqlNames.Rows, .. MySqlNames.Rows, .. SqliteNames.Rows, .. SqlClientNames.Rows,
        .. EfCoreNames.Rows, .. MessagingNames.Rows, .. ServiceNames.Rows,
    ];

    public static LibraryUse Guarantee(
        this List<LibraryUse> rows, string purpose, string without, params NamedMember[] shared)
    {
        rows.Add(new(isGuarantee: true, purpose, without, shared));
        return rows[^1];
    }

    public static LibraryUse Convenience(
        this List<LibraryUse> rows, string purpose, string without, params NamedMember[] shared)
    {
        rows.Add(new(isGuarantee: false, purpose, without, shared));
        return rows[^1];
    }

    /// <summary>The problem of each row whose loaded library lacks a member or has an untested version.</summary>
    public static IEnumerable<(LogLevel Level, string Text)> Problems(IEnumerable<LibraryUse> rows)
    {
        ILookup<string?, Assembly> loaded = AppDomain.CurrentDomain.GetAssemblies().ToLookup(one => one.GetName().Name);
        foreach (LibraryUse use in rows)
        {
            foreach (Assembly library in loaded[use.Library])
            {
                if (use.ProblemIn(library) is { } problem)
                {
                    yield return (use.IsTestedWith(library) ? LogLevel.Warning : LogLevel.Information, problem);
                    break; // a driver can be loaded twice
                }
            }
        }
    }
}
