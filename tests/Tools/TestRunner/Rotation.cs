using System.Globalization;

namespace Ccr.TestRunner;

/// <summary>How far CI has got through the slices on this machine. Only a passing run advances it.</summary>
/// <param name="Since">The commit from which changes are counted. Empty if it is unknown.</param>
/// <param name="Slice">The slice that runs next.</param>
internal sealed record Rotation(string Since, int Slice)
{
    private const int SecondsPerDay = 24 * 60 * 60;

    /// <summary>
    /// Reads the state from the user's cache, because CI runs in a clone that is thrown away. A new machine has no
    /// state, and begins with the slice of the commit's day. So each slice gets its turn even if all machines are new.
    /// </summary>
    public static async Task<Rotation> ReadAsync(Checkout checkout, string cache, int slices)
    {
        if (File.Exists(PathIn(cache))
            && (await File.ReadAllTextAsync(PathIn(cache))).Split(' ', '\n') is [string since, string number, ""]
            && since.All(char.IsAsciiHexDigit)
            && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int slice) && slice > 0)
        {
            return new Rotation(since, slice > slices ? 1 : slice);
        }

        long day = long.Parse($"0{await checkout.GitAsync("log", "-1", "--format=%ct")}", CultureInfo.InvariantCulture)
            / SecondsPerDay;
        return new Rotation(
            await checkout.GitAsync(
                "rev-list", "-1", "--abbrev-commit", $"--min-age={(day * SecondsPerDay) - 1}", "HEAD"),
            (int)(day % slices) + 1);
    }

    public async Task WriteAsync(string cache)
    {
        try
        {
            Directory.CreateDirectory(cache);
            await File.WriteAllTextAsync(PathIn(cache), $"{Since} {Slice}\n");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Console.WriteLine($"The next run will not know of this one: {e.Message}");
        }
    }

    /// <summary>The files that differ from <see cref="Since"/>. Null if this clone lacks that commit.</summary>
    public async Task<string[]?> ChangesAsync(Checkout checkout)
    {
        if (Since is "" || await checkout.GitAsync("rev-parse", "-q", "--verify", $"{Since}^{{commit}}") is "")
        {
            return null;
        }

        string changed = await checkout.GitAsync("diff", "-z", "--name-only", Since, "--");
        string added = await checkout.GitAsync("ls-files", "-zo", "--exclude-standard");
        return (changed + added).Split('\0', StringSplitOptions.RemoveEmptyEntries);
    }

    private static string PathIn(string cache) => Path.Combine(cache, "rotation");
}
