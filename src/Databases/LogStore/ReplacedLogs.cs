using System.Globalization;
using System.Text;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Databases;

/// <summary>
/// The logs that a slot had before it got a new log. Only a free slot gets a new log, so the transactions of the
/// earlier logs have finished. The outbox needs that proof for their messages (ADR 0034). The value is "1
/// LOG:EPOCH...", the latest log first.
/// </summary>
internal static class ReplacedLogs
{
    private const string StateName = "replaced-logs", Version = "1";
    private const int Kept = 32;

    /// <summary>The state with which a free slot starts its new log.</summary>
    public static Dictionary<string, string> StateAfter(SlotRow free)
    {
        IEnumerable<string> words = Of(free).Prepend(free.Identity).Take(Kept)
            .Select(one => string.Create(CultureInfo.InvariantCulture, $"{one.Log}:{one.Epoch}")).Prepend(Version);
        return free.Epoch == 0 ? []
            : new() { [StateName] = Convert.ToBase64String(Encoding.UTF8.GetBytes(string.Join(' ', words))) };
    }

    /// <summary>The last start of each log.</summary>
    public static IEnumerable<ManagerIdentity> Of(SlotRow row)
    {
        foreach (string word in row.WordsOf(StateName) is [Version, .. string[] words] ? words : [])
        {
            if (word.Split(':') is [string log, string epoch]
                && UInt128.TryParse(log, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out UInt128 id)
                && uint.TryParse(epoch, CultureInfo.InvariantCulture, out uint number))
            {
                yield return new ManagerIdentity(row.Identity.Node, new LogIdentity(id), number);
            }
        }
    }
}
