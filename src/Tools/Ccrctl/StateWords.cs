namespace Ccr.Ccrctl;

/// <summary>Translates the states of the protocol tables into the manual's words. JSON keeps the codes.</summary>
internal static class StateWords
{
    /// <param name="state">That of a branch, or "PHASE/STATE" of a subordinate transaction.</param>
    public static string Of(string state) =>
        state.Split('/') is [string phase, string code] ? Both(OfCode(phase), OfCode(code)) : OfCode(state);

    /// <summary>What the log says about an orphan.</summary>
    public static string Verdict(string verdict) => verdict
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
