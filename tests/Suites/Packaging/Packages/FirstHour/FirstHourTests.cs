using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Ccr.Packages.Machines;

namespace Ccr.Packages.FirstHour;

/// <summary>From an empty folder to a scope over two databases that survives a kill, by the README alone.</summary>
[Trait("Category", "Long")]
public sealed class FirstHourTests(ReadmeShop shop) : IClassFixture<ReadmeShop>
{
    private const string Sales = "SELECT string_agg(id::text, ' ' ORDER BY id) FROM sales";

    [Fact]
    public void The_program_has_25_lines_at_most() => Assert.InRange(shop.Program.Split('\n').Length, 10, 25);

    [Fact]
    public void The_page_start_has_the_project_and_the_program_of_the_README()
    {
        Assert.Equal(Manual.Commands(Manual.Readme, "./ccr pack"), Manual.Fences(Manual.Start)[0]);
        Assert.Equal(shop.Program, Manual.Fences(Manual.Start, "csharp")[0]);
    }

    [Theory]
    [InlineData(1)] // between the two commits: both rows
    [InlineData(0)] // before the decision: none
    public async Task Killed_at_a_commit_and_started_again_it_has_both_rows_or_none(int commits)
    {
        long began = Stopwatch.GetTimestamp();
        await using ShopRun run = await ShopRun.StartAsync(shop, commits);

        await run.KillAndRecoverAsync("out/shop");
        Assert.False(Directory.Exists(Path.Combine(shop.User.Home, ".local", "share", "ccr")));
        Assert.InRange(shop.Took + Stopwatch.GetElapsedTime(began), TimeSpan.Zero, TimeSpan.FromMinutes(3));

        // And the README's own kill, wherever it hits.
        await shop.User.In("shop", Newcomer.InContainer).RunAsync(shop.Runs);
        Assert.NotEmpty(Assert.Single((await run.AskBothAsync(Sales)).Distinct()));
        Assert.All(
            await run.AskBothAsync(ShopRun.State), state => Assert.EndsWith(", 0", state, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_ordinary_user_follows_the_page_start_and_nothing_is_left()
    {
        // The machine has no network, so the web application is built outside it.
        string create = Manual.Commands(Manual.Start, "dotnet new web");
        await shop.User.In().RunAsync(create);
        await File.WriteAllTextAsync(
            Path.Combine(shop.User.Home, "web", "Program.cs"), Manual.Fences(Manual.Start, "csharp")[^1]);
        Assert.DoesNotMatch("warning (?!NU1603|NU1900)", await shop.User.In("web").RunAsync("dotnet build -o out"));
        string console = Regex.Match(ManualPage.Read(Manual.Start), "<(http:.*)> in a browser").Groups[1].Value;

        // The fixture has run the first block, which is also the README's.
        string page = string.Join('\n', Manual.Fences(Manual.Start)[1..^1])
            .Replace(create, "cd ~/web", StringComparison.Ordinal)
            .Replace("kill $second", $"curl -fs {console}\nkill $second", StringComparison.Ordinal)
            .Replace("dotnet build -o out", "", StringComparison.Ordinal);

        await using ThrowawayMachine machine = await ThrowawayMachine.BootAsync(shop.User.Home);
        string printed = await machine.RunAsync($"""
            useradd --create-home me; cp -r '{shop.User.Home}/shop' '{shop.User.Home}/web' ~me; chown -R me ~me; cd ~me
            DOTNET_ROOT='{ThrowawayMachine.Dotnet}' runuser -u me -- timeout 300 bash -e >/tmp/page 2>&1 <<'PAGE' ||
            {page}
            PAGE
            (cat /tmp/page; tail web/*.log; false)
            cat /tmp/page
            """);

        // Pairs of lines: after the first kill, the restart, the two requests, the second kill, and the takeover.
        string[] looks = [.. printed.Split('\n').Where(line => line.Contains(" sales, ", StringComparison.Ordinal))];
        Assert.True(looks.Length == 10, printed);
        int SalesAt(int step)
        {
            Assert.Equal(looks[2 * step], looks[(2 * step) + 1]);
            Assert.EndsWith(", 0 prepared", looks[2 * step], StringComparison.Ordinal);
            return int.Parse(looks[2 * step].Split(' ')[0], CultureInfo.InvariantCulture);
        }

        Assert.InRange(SalesAt(1), 1, int.MaxValue);
        Assert.Equal(SalesAt(1) + 2, SalesAt(2));
        Assert.InRange(SalesAt(4), SalesAt(2) + 1, int.MaxValue);
        Assert.Contains("web-r", printed, StringComparison.Ordinal); // the takeover
        Assert.Contains("Healthy", printed, StringComparison.Ordinal);
        Assert.Contains("<title>", printed, StringComparison.Ordinal);
        Assert.Empty(await machine.RunAsync("find ~me -name shop -prune -o -name web -prune -o -type f -print"));
    }
}
