namespace Ccr.Services.Tests;

/// <summary>The shell programs of the checkout, as somebody meets them who has just cloned it.</summary>
public sealed class DoorTests
{
    [Fact]
    [Needs("Linux")]
    public async Task Two_terminals_that_build_at_the_same_time_both_come_up()
    {
        using Checkout fresh = new("ccr", "eng/changed.sh", "eng/build.sh", "eng/compiler-settings.sh");
        fresh.Write("src/Tools/Node/Ccr.Node.csproj", "<AssemblyName>ccr-node</AssemblyName>");
        fresh.Stand("dotnet", """
            case $1 in
              --list-sdks) echo '11.0.100 [/usr/share/dotnet/sdk]' ;;
              build)
                echo once >>"$ROOT/builds"
                read -r _ <"$ROOT/go"
                mkdir -p "$ROOT/artifacts/bin/Ccr.Node/release"
                touch "$ROOT/artifacts/bin/Ccr.Node/release/ccr-node.dll"
                ;;
              build-server) ;;
              *) echo "running for $2" ;;
            esac
            """);
        await TestProcess.RunAsync("mkfifo", fresh.PathOf("go"));

        using TestProcess tokyo = fresh.Start("ccr", "up", "tokyo");
        using TestProcess osaka = fresh.Start("ccr", "up", "osaka");
        Assert.Equal("ccr: building Ccr.Node ...", await tokyo.ReadErrorLineAsync());
        Assert.Equal("ccr: building Ccr.Node ...", await osaka.ReadErrorLineAsync());
        await File.WriteAllTextAsync(fresh.PathOf("go"), "go\n");

        Assert.Equal(new(0, "running for tokyo\n", "ccr: building Ccr.Node ...\n"), await tokyo.WaitAsync(Wait.Limit));
        Assert.Equal(new(0, "running for osaka\n", "ccr: building Ccr.Node ...\n"), await osaka.WaitAsync(Wait.Limit));
        Assert.Single(await File.ReadAllLinesAsync(fresh.PathOf("builds")));
    }

    [Fact]
    public async Task The_tests_wait_for_a_package_manager_that_is_busy_and_say_so()
    {
        using Checkout machine = new("eng/packages.sh");
        machine.Write("eng/test-packages.txt", "thing-of-tests thing Some.Tests\n");
        machine.Stand("uname", "echo Linux");
        machine.Stand("id", "echo 0");
        machine.Stand("sleep", "");
        machine.Stand("apt-get", """
            echo "$@" >>"$ROOT/calls"
            if [ "$(wc -l <"$ROOT/calls")" -lt 3 ]; then
              echo 'E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 42 (unattended-upgr)' >&2
              exit 100
            fi
            cp "$0" "$ROOT/stands/thing-of-tests"
            """);

        using TestProcess packages = machine.Start("eng/packages.sh", "Some.Tests");
        (int code, string missing, string said) = await packages.WaitAsync(Wait.Limit);

        Assert.Equal((0, ""), (code, missing));
        Assert.Single(said.Split('\n'), l => l.StartsWith("waiting for the package manager", StringComparison.Ordinal));
        Assert.Contains("held by process 42 (unattended-upgr)", said, StringComparison.Ordinal);
        Assert.All(
            await File.ReadAllLinesAsync(machine.PathOf("calls")),
            call => Assert.Contains("DPkg::Lock::Timeout", call, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Without_a_terminal_only_root_installs_and_only_what_the_chosen_groups_need(bool isRoot)
    {
        using Checkout machine = new("eng/packages.sh");
        machine.Write("eng/test-packages.txt", """
            thing-of-tests thing Some.Tests
            thing-of-long-tests long-thing Some.Tests:long
            thing-of-others other-thing Other.Tests

            """);
        machine.Stand("uname", "echo Linux");
        machine.Stand("id", isRoot ? "echo 0" : "echo 1000");
        machine.Stand("sudo", """echo "sudo $*" >>"$ROOT/calls" """);
        machine.Stand("apt-get", """
            echo "$*" >>"$ROOT/calls"
            cp "$0" "$ROOT/stands/thing-of-tests"
            """);
        machine.Write("calls", "");

        using TestProcess packages = machine.Start("eng/packages.sh", "Some.Tests");
        (int code, string missing, string said) = await packages.WaitAsync(Wait.Limit);

        Assert.Equal((0, isRoot ? "" : "thing-of-tests thing\n"), (code, missing));
        Assert.EndsWith(isRoot ? "installing: thing\n" : "sudo apt-get install --no-install-recommends thing\n", said);
        Assert.Matches(
            isRoot ? @"\A-o .* --no-install-recommends thing\n\z" : @"\A\z",
            await File.ReadAllTextAsync(machine.PathOf("calls")));
    }
}
