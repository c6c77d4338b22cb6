using System.Globalization;

namespace Ccr.Artemis.Processes.Support;

/// <summary>The file of a program that counts.</summary>
internal static class Numbers
{
    /// <summary>How many whole lines it has.</summary>
    internal static int CountIn(string path) => File.Exists(path) ? File.ReadAllText(path).Count('\n'.Equals) : 0;

    /// <summary>It counts from 1, with no gap and no duplicate.</summary>
    internal static void AreConsecutive(string path)
    {
        string[] lines = File.ReadAllLines(path);
        Assert.Equal(Enumerable.Range(1, lines.Length).Select(n => n.ToString(CultureInfo.InvariantCulture)), lines);
    }
}
