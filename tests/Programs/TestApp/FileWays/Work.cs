using System.Globalization;

namespace Ccr.TestApp.FileWays;

/// <summary>What both ways write.</summary>
internal static class Work
{
    /// <summary>The name of the file that grows.</summary>
    public const string Ledger = "ledger";

    public static byte[] Entry { get; } = new byte[100];

    public static string Account(int number) => number.ToString(CultureInfo.InvariantCulture);

    public static string Changed(string balance, int change) =>
        string.Create(CultureInfo.InvariantCulture, $"{int.Parse(balance, CultureInfo.InvariantCulture) + change}\n");
}
