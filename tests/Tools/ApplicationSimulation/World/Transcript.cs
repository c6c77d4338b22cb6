using System.Text;
using System.Text.RegularExpressions;
using Ccr.ApplicationSimulation.Scheduling;

namespace Ccr.ApplicationSimulation.World;

/// <summary>What has happened in a run: as counts, as a hash, and on request as text.</summary>
internal sealed partial class Transcript(Scheduler scheduler, bool isWritten)
{
    private const int LineMax = 400;

    private readonly StringBuilder _text = new();

    public SortedDictionary<string, long> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>Covers each statement and its time.</summary>
    public ulong Hash { get; private set; }

    public bool IsWritten => isWritten;

    public string Text => _text.ToString();

    public void Count(string what) => Counts[what] = Counts.GetValueOrDefault(what) + 1;

    public void Event(string who, string what, string detail = "")
    {
        Count(what);
        Write(who, $"! {what} {detail}");
    }

    public void Write(string who, string line)
    {
        foreach (char letter in line)
        {
            Hash = (Hash ^ letter) * 0x100000001B3;
        }

        Hash ^= (ulong)scheduler.NowUs;
        Explain(who, line);
    }

    /// <summary>Writes a line that is not part of the hash.</summary>
    public void Explain(string who, string line)
    {
        if (isWritten)
        {
            string flat = Blanks().Replace(line, " ");
            _text.AppendLine($"{scheduler.NowUs / 1e6,11:F6} {who,-20} {flat[..Math.Min(flat.Length, LineMax)]}");
        }
    }

    [GeneratedRegex(@"[\s\p{C}]+")]
    private static partial Regex Blanks();
}
