namespace Ccr.Mutations;

/// <summary>What a campaign leaves in the results of the run.</summary>
internal static class Proof
{
    /// <summary>Runs it, and notes what was found and what was not.</summary>
    public static async Task<CampaignResult> OfAsync(Campaign campaign, CancellationToken cancellation)
    {
        CampaignResult? result = null;
        await Evidence.Evidence.OfAsync("teeth", "seeded faults", async evidence =>
            Note(result = await campaign.RunAsync(cancellation), evidence));
        return result!;
    }

    private static void Note(CampaignResult result, Evidence.Evidence evidence)
    {
        double[] seconds = [.. result.Catches.Where(c => c.Found).Select(c => c.Seconds).Order()];
        evidence.Count("seeded", result.Catches.Count)
            .Count("found", result.Found)
            .Count("seconds, build included", Math.Round(result.Seconds))
            .Count("median seconds to find", seconds.Length == 0 ? 0 : Math.Round(seconds[seconds.Length / 2], 1))
            .Count("longest", seconds.Length == 0 ? 0 : Math.Round(seconds[^1], 1));
        foreach (Catch missed in result.Catches.Where(c => !c.Found))
        {
            evidence.Found($"not found: {missed.Fault.Name} ({missed.Fault.Says}) {missed.By}".TrimEnd());
        }
    }
}
