namespace Ccr.Ccrctl;

/// <summary>Translates the states of the protocol tables for a terminal. A pipe and JSON keep the codes.</summary>
internal static class StateWords
{
    /// <param name="state">That of a branch, or "PHASE/STATE" of a subordinate transaction.</param>
    /// <param name="terminal">Where it is printed.</param>
    public static string Of(string state, Terminal terminal) => !terminal.DrawsTables ? state
        : state.Split('/') is [string phase, string code] ? $"{phase} ({OfCode(code)})"
        : OfCode(state);

    private static string OfCode(string code) => code switch
    {
        "I0" => "not begun",
        "SA" or "UA" => "active",
        "SP" or "UP" => "preparing",
        "SR" or "UR" => "prepared",
        "SC" or "UC" => "committing",
        "SB" or "SI" or "UB" or "UI" => "rolling back",
        "SN" or "UN" => "read-only",
        "SO" or "UO" => "committing in one phase",
        "DR" or "DU" => "prepared, disconnected",
        "DC" or "UW" => "committing, disconnected",
        "SV" or "UV" or "UQ" => "recovering",
        "I" => "ended",
        _ => code,
    };
}
