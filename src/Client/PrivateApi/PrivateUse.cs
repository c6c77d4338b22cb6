using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Ccr.Client;

/// <summary>
/// One use of another library's private members. Each project has a table of them in its directory PrivateApi. The
/// startup check reads those tables, and a test compares them with the table in src/Runtime/notes/hosting.md.
/// </summary>
/// <param name="Library">The name of the assembly.</param>
/// <param name="Purpose">What Ccr does with the members.</param>
/// <param name="Without">What happens if one is missing.</param>
/// <param name="Members">Each line has the full name of a type, and names of its members.</param>
internal sealed record PrivateUse(string Library, string Purpose, string Without, params string[] Members)
{
    public const string Runtime = "System.Private.CoreLib", Transactions = "System.Transactions.Local";

    private const BindingFlags Any =
        BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Logs each use whose library is loaded and lacks a member. Trimming removes some of .NET's.</summary>
    public static void Report(IEnumerable<PrivateUse> table, Action<string> warn, Action<string> inform)
    {
        ILookup<string?, Assembly> loaded = AppDomain.CurrentDomain.GetAssemblies().ToLookup(one => one.GetName().Name);
        foreach (PrivateUse use in table)
        {
            if (loaded[use.Library].FirstOrDefault(library => use.MissingIn(library).Any()) is { } changed)
            {
                (use.Library is Runtime or Transactions ? inform : warn)(use.WarningFor($"{changed.FullName}"));
            }
        }
    }

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "A trimmed member is reported.")]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed member is reported.")]
    public IEnumerable<string> MissingIn(Assembly library) => Members.Select(line => line.Split(' ')).SelectMany(
        words => words.Skip(1).Where(name => library.GetType(words[0])?.GetMember(name, Any) is null or []));

    public string WarningFor(string version) =>
        $"Ccr does not find the private members that it knows in {version}. {Without} Update Ccr.";
}
