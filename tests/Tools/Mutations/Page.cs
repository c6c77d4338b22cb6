using System.Globalization;
using System.Text;

namespace Ccr.Mutations;

/// <summary>How long each seeded fault lived, for people.</summary>
internal static class Page
{
    private const string Introduction = """
        # Seeded faults, and how soon each is found

        Written by a run: `./ccr mutations --page artifacts/mutations.md`.

        Each fault is put into a copy of the source by a file of [Mutations/faults](../tests/Tools/Mutations/faults),
        switched on alone, and tested by one layer until that fails. Without any fault the same
        detectors pass. The seconds hold the start of the detector's process, which runs beside another one.

        | seeded fault | what is wrong | found by | seconds |
        |---|---|---|---|

        """;

    /// <summary>The page.</summary>
    public static string Of(CampaignResult result)
    {
        StringBuilder page = new(Introduction);
        foreach (Catch one in result.Catches)
        {
            string seconds = one.Found ? one.Seconds.ToString("0.0", CultureInfo.InvariantCulture) : "not found";
            page.AppendLine(CultureInfo.InvariantCulture,
                $"| `{one.Fault.Name}` | {one.Fault.Says} | {Name(one.Fault.Detector)} | {seconds} |");
        }

        return page.AppendLine().AppendLine(CultureInfo.InvariantCulture,
            $"{result.Found} of {result.Catches.Count} found in {result.Seconds:0} s, build included.").ToString();
    }

    private static string Name(Detector detector) => detector switch
    {
        Detector.Simulator or Detector.Store or Detector.Application or Detector.Services => "simulator",
        Detector.Core => "AtomicActions",
        _ => detector.ToString(),
    };
}
