using Ccr.Packages;
using Ccr.Packages.FirstHour;
using Ccr.Platforms.Support;

namespace Ccr.Platforms;

/// <summary>The packages on a Linux that is not x86-64 with glibc.</summary>
[Needs("postgres")]
[Trait("Category", "Long")]
public abstract class OtherLinuxTests(Platform platform, string difference)
{
    [Fact]
    public async Task The_program_of_the_README_is_killed_between_its_commits_and_recovers()
    {
        await using ReadmeShop shop = new();
        await shop.InitializeAsync();
        await platform.AdaptAsync(Path.Combine(shop.User.Home, "shop", "out"), "shop");
        await using ShopRun run = await ShopRun.StartAsync(shop, commits: 1);

        await run.KillAndRecoverAsync($"'{platform.Runner}' out/shop");
    }

    [Fact]
    public async Task Two_nodes_commit_are_killed_recover_and_stop_in_order()
    {
        string tools = await platform.ToolsAsync();
        using PlatformNode osaka = new(platform, tools, "osaka"), tokyo = new(platform, tools, "tokyo", osaka.AsPeer);

        await TwoNodes.KillAndRecoverAsync(tokyo, osaka);
    }

    [Theory]
    [InlineData("run --dir groups --group a -- true")]
    [InlineData("up --dir groups --group a -- true")]
    [InlineData("join --dir groups a -- true")]
    [InlineData("backup --dir groups a --data . --listen 127.0.0.1:0")]
    public async Task ARTEMIS_says_what_it_needs_before_it_writes_anything(string command)
    {
        Shell terminal = new(await platform.ToolsAsync());

        (int code, string printed) = await terminal.TryAsync($"'{platform.Runner}' ./ccrctl artemis {command}");

        Assert.StartsWith($"ccrctl: ARTEMIS needs Linux x86-64 with glibc, but this machine {difference}", printed);
        Assert.Equal(1, code);
        await terminal.RunAsync("test ! -e groups");
    }
}

[Needs("gcc")]
public sealed class MuslTests(Musl musl) : OtherLinuxTests(musl, "has another C library"), IClassFixture<Musl>;

public sealed class Arm64Tests(Arm64 arm) : OtherLinuxTests(arm, "has the architecture Arm64"), IClassFixture<Arm64>;
