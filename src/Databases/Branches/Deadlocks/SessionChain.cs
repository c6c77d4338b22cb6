using System.Globalization;
using System.Text;
using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// A chain that ends with the transaction of a session. Replicas publish such chains after the lines of
/// <see cref="SessionOwner"/>, whose reader skips them. A line has the fields "2 SESSION p|l BEGAN LAP", and "WAIT
/// TRANSACTION PLACE" for each step, with tabs between them. 2 is the version, p a pool and l a lock.
/// </summary>
internal sealed record SessionChain(string Session, WaitChain Chain)
{
    /// <summary>In PostgreSQL, each six bytes take an entry of the server's lock table.</summary>
    private const int BytesMax = 4_096;

    private const int StepFields = 3;

    /// <summary>
    /// Encodes chains as lines, each of which begins with a line feed. The chains that may end a deadlock soonest come
    /// first.
    /// </summary>
    public static byte[] Format(IEnumerable<SessionChain> chains)
    {
        List<byte> content = [];
        foreach ((string session, WaitChain chain) in chains.OrderByDescending(one => one.Chain.Lap)
            .ThenByDescending(one => one.Chain.Steps.Count).ThenBy(one => one.Session, StringComparer.Ordinal))
        {
            string steps = string.Concat(chain.Steps.Select(step => string.Create(
                CultureInfo.InvariantCulture,
                $"\t{step.Wait}\t{Printable.Of(step.Transaction)}\t{Printable.Of(step.Place)}")));
            byte[] line = Encoding.UTF8.GetBytes(string.Create(
                CultureInfo.InvariantCulture,
                $"\n2\t{session}\t{(chain.IsOfPool ? 'p' : 'l')}\t{chain.Began}\t{chain.Lap}{steps}"));
            content.AddRange(content.Count + line.Length <= BytesMax ? line : []);
        }

        return [.. content];
    }

    /// <summary>Skips lines of any other form.</summary>
    public static IEnumerable<SessionChain> Parse(byte[] content)
    {
        foreach (string line in Encoding.UTF8.GetString(content).Split('\n'))
        {
            if (line.Split('\t') is ["2", string session, "p" or "l", string ticks, string laps, .. var rest] fields
                && NumberOf(ticks) is { } began && NumberOf(laps) is { } lap and <= int.MaxValue
                && StepsOf(rest) is { } steps
                && new WaitChain(steps, fields[2] == "p", began, (int)lap) is { IsWithinLimits: true } chain)
            {
                yield return new SessionChain(session, chain);
            }
        }
    }

    /// <summary>For each waiting session, the chains of all sessions that it waits for, directly or not.</summary>
    public static ILookup<string, WaitChain> ByWaiter(IEnumerable<SessionChain> chains, List<LockWait> waits)
    {
        ILookup<string, string> waiters = waits.ToLookup(wait => wait.Holder, wait => wait.Waiter);
        return chains.GroupBy(one => one.Session, one => one.Chain)
            .SelectMany(held => Behind(held.Key).SelectMany(waiter => held.Select(chain => (waiter, chain))))
            .ToLookup(one => one.waiter, one => one.chain);

        HashSet<string> Behind(string holder)
        {
            HashSet<string> reached = [];
            Queue<string> queue = new([holder]);
            while (queue.TryDequeue(out string? session))
            {
                foreach (string waiter in waiters[session].Where(reached.Add))
                {
                    queue.Enqueue(waiter);
                }
            }

            return reached;
        }
    }

    private static List<WaitStep>? StepsOf(string[] fields)
    {
        List<WaitStep> steps = [];
        foreach (string[] step in fields.Chunk(StepFields))
        {
            if (step is not [string number, string transaction, string place] || NumberOf(number) is not { } wait)
            {
                return null;
            }

            steps.Add(new WaitStep(transaction, place, wait));
        }

        return steps;
    }

    private static long? NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}
