using Ccr.Protocol;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Operator;

/// <summary>How much of a list one frame can take.</summary>
internal static class FrameBudget
{
    /// <summary>Returns how many of the leading items fit. It is at least one, unless the list is empty.</summary>
    public static int Count<TItem>(IReadOnlyList<TItem> items, int bytesMax = ManagerLimits.ReplyOctetsMax)
        where TItem : IBerValue
    {
        BerWriter writer = new();
        int bytes = 0;
        int most = Math.Min(items.Count, Limits.ListItemsMax);
        for (int i = 0; i < most; i++)
        {
            writer.Reset();
            items[i].Write(writer, BerTag.Sequence);
            bytes += writer.Length;
            if (bytes > bytesMax)
            {
                return Math.Max(1, i);
            }
        }

        return most;
    }
}
