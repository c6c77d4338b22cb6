namespace Ccr.Ccrctl;

/// <summary>Translates the states of the protocol tables for a terminal. A pipe and JSON keep the codes.</summary>
internal static class StateWords
{
    /// <param name="state">That of a branch, or "PHASE/STATE" of a subordinate transaction.</param>
    /// <param name="terminal">Where it is printed.</param>
    public static string Of(string state, Terminal terminal) => !terminal.DrawsTables ? state
        : state.Split('/') is [string phase, string code] ? Both(OfCode(phase), OfCode(code))
        : OfCode(state);

    /// <summary>The heading of a column or a line.</summary>
    public static string Heading(string name, Terminal terminal) => !terminal.DrawsTables ? name : name switch
    {
        "action" => "transaction",
        "promised to" => "prepared for",
        _ => name,
    };

    /// <summary>What the log says about an orphan.</summary>
    public static string Verdict(string verdict, Terminal terminal) => !terminal.DrawsTables ? verdict : verdict
        .Replace("not mine: promised to", "not mine: prepared for", StringComparison.Ordinal)
        .Replace("not mine: promised at", "not mine: prepared at", StringComparison.Ordinal);

    private static string Both(string phase, string branch) =>
        branch.StartsWith(phase, StringComparison.Ordinal) ? branch : $"{phase} ({branch})";

    private static string OfCode(string code) => code switch
    {
        "I0" or "Beginning" => "not begun",
        "SA" or "UA" or "Active" => "active",
        "SP" or "UP" or "Preparing" => "preparing",
        "SR" or "UR" or "Ready" => "prepared",
        "SC" or "UC" or "Committing" => "committing",
        "SB" or "SI" or "UB" or "UI" or "RollingBack" => "rolling back",
        "SN" or "UN" or "NoChange" => "read-only",
        "SO" or "UO" or "OnePhase" or "CommittingOnePhase" => "committing in one phase",
        "DR" or "DU" => "prepared, disconnected",
        "DC" or "UW" => "committing, disconnected",
        "SV" or "UV" or "UQ" => "recovering",
        "I" or "Ended" => "ended",
        "Held" => "quarantined",
        "Damaged" => "damaged",
        _ => code,
    };
}
