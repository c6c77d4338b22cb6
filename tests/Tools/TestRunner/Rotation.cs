using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Ccr.TestRunner;

/// <summary>tests/rotation.txt: how far CI has got through the slices. Only a passing run advances it.</summary>
/// <param name="Passed">The last commit that passed. Changes are counted from it.</param>
/// <param name="Slice">The slice that runs next.</param>
internal sealed record Rotation(string Passed, int Slice)
{
    public const string File = "tests/rotation.txt";

    public static Rotation Parse(string text) =>
        text.Split('\n').Where(line => !line.StartsWith('#'))
            .SelectMany(line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)).ToArray()
            is ["passed", string commit, "slice", string number]
        && commit.All(char.IsAsciiHexDigit)
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int slice) && slice > 0
            ? new Rotation(commit, slice)
            : throw new UsageException($"{File} needs the two lines 'passed COMMIT' and 'slice NUMBER'.");

    /// <summary>
    /// CI runs in a clone that is thrown away. So a passing run also leaves its result in the user's cache, under the
    /// checksum of the tracked state. Runs on one machine then advance even if nobody commits the file.
    /// </summary>
    public static async Task<Rotation> ReadAsync(Checkout checkout, string cache)
    {
        Rotation tracked = Parse(await System.IO.File.ReadAllTextAsync(checkout.PathOf(File)));
        return System.IO.File.Exists(tracked.PathIn(cache))
            ? Parse(await System.IO.File.ReadAllTextAsync(tracked.PathIn(cache)))
            : tracked;
    }

    public async Task WriteAsync(Checkout checkout, string cache)
    {
        Rotation tracked = Parse(await System.IO.File.ReadAllTextAsync(checkout.PathOf(File)));
        await System.IO.File.WriteAllTextAsync(checkout.PathOf(File), ToString());
        try
        {
            Directory.CreateDirectory(cache);
            await System.IO.File.WriteAllTextAsync(tracked.PathIn(cache), ToString());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Console.WriteLine($"Other clones will repeat this slice: {e.Message}");
        }
    }

    /// <summary>The files that differ from the commit that passed. Null if this clone lacks that commit.</summary>
    public async Task<string[]?> ChangesAsync(Checkout checkout)
    {
        if (!(await checkout.RunAsync("git", "rev-parse", "-q", "--verify", $"{Passed}^{{commit}}")).Succeeded)
        {
            return null;
        }

        (bool, string Output) changed = await checkout.RunAsync("git", "diff", "-z", "--name-only", Passed, "--");
        (bool, string Output) added = await checkout.RunAsync("git", "ls-files", "-zo", "--exclude-standard");
        return (changed.Output + added.Output).Split('\0', StringSplitOptions.RemoveEmptyEntries);
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"""
        # A passing run of .ci/run rewrites this file. Commit it, so that the next run takes the next slice.
        passed {Passed}
        slice {Slice}

        """);

    private string PathIn(string cache) => Path.Combine(
        cache, $"rotation-{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(ToString())))[..16]}");
}
