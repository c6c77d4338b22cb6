using System.Text.RegularExpressions;

namespace Ccr.Services.Tests;

/// <summary>The scripts behind the README's commands, on mocks of macOS and Fedora.</summary>
public sealed partial class OtherSystemScriptTests : IDisposable
{
    private const string Advice = "Some programs are missing. To install them, run: ";

    private static readonly string[] Scripts =
    [
        "ccr", "eng/build.sh", "eng/build-suites.sh", "eng/changed.sh", "eng/compiler-settings.sh", "eng/pack.sh",
        "eng/packages.sh", "eng/test.sh",
    ];

    private readonly Checkout _machine = new([.. Scripts, "eng/package-names.txt"]);

    public OtherSystemScriptTests()
    {
        _machine.Write("eng/test-packages.txt", """
            absent-postgres postgresql Some demo-databases
            absent-etcd etcd-server Some
            absent-etcdctl etcd-client Some
            absent-gcc gcc Some build
            absent-nginx nginx Other
            sh haproxy Some

            """);
        _machine.Write("calls", "");
        _machine.Stand("id", "echo 1000");
        foreach (string mock in (string[])["brew", "dnf", "dotnet", "sudo"])
        {
            _machine.Stand(mock, $"""echo "{mock} $*" >>"$ROOT/calls" """);
        }

        // The PATH has only this directory, so that it has no apt-get.
        foreach (string tool in (string[])["awk", "bash", "dirname", "grep", "mkdir", "rm", "sh", "sort"])
        {
            File.CreateSymbolicLink(
                _machine.PathOf($"stands/{tool}"), File.Exists($"/bin/{tool}") ? $"/bin/{tool}" : $"/usr/bin/{tool}");
        }
    }

    private string Calls => File.ReadAllText(_machine.PathOf("calls"));

    public void Dispose() => _machine.Dispose();

    [Theory]
    [InlineData("Darwin", "brew install postgresql@17 etcd")]
    [InlineData("Linux", "sudo dnf install postgresql-server etcd gcc")]
    public async Task Without_apt_a_test_run_prints_one_command_and_installs_nothing(string system, string command)
    {
        ProcessResult build = await On(system, _machine.PathOf("eng/packages.sh"), "build").RunAsync();
        ProcessResult tests = await On(system, _machine.PathOf("eng/packages.sh"), "Some").RunAsync();

        Assert.Equal(($"{Advice}{command}\n", ""), (build.Error + tests.Error, Calls));
    }

    [Theory]
    [Needs("python3")]
    [InlineData("y", true)]
    [InlineData("n", false)]
    [InlineData("", false)]
    public async Task At_a_terminal_an_ordinary_user_is_asked_before_sudo_is_used(string answer, bool installs)
    {
        _machine.Stand("apt-get", "");

        // The python3 on the PATH may be a script that needs the whole PATH.
        ProcessResult python =
            await TestProcess.RunAsync(Prerequisites.Find("python3"), "-c", "import sys; print(sys.executable)");
        TestCommand command = On(
            "Linux", python.Output.TrimEnd(), "-c", "import pty, sys; pty.spawn(sys.argv[1:])",
            _machine.PathOf("eng/packages.sh"), "Other");
        using TestProcess terminal = (command with { Pipes = Pipes.All }).Start();

        await Until.TrueAsync(() => terminal.Output.EndsWith("nginx\"? [y/N] ", StringComparison.Ordinal), "it asks");
        Assert.Equal("", Calls);
        await terminal.Input.WriteLineAsync(answer);
        await terminal.ExpectLineAsync("absent-nginx", Wait.Limit);

        Assert.Matches(installs ? @"(?m)^sudo .* apt-get .* nginx$" : @"\A\z", Calls);
    }

    [Theory]
    [InlineData("demo")]
    [InlineData("demo --cluster")]
    [InlineData("demo artemis")]
    [InlineData("up --node tokyo")]
    public async Task On_macOS_a_command_with_nodes_is_refused_before_the_build(string command)
    {
        ProcessResult refused = await On("Darwin", [_machine.PathOf("ccr"), .. command.Split(' ')]).RunAsync(2);

        Assert.Matches(@"\Accr: .* needs? Linux.* \./ccr demo databases\.\n\z", refused.Error);
        Assert.Equal("", Calls);
    }

    [Fact]
    public async Task Without_PostgreSQL_the_demo_prints_the_command_once_and_builds_nothing()
    {
        _machine.Write("eng/packages.sh", File.ReadAllText(_machine.PathOf("eng/packages.sh"))
            .Replace("PATH+=:$directory", ":", StringComparison.Ordinal)); // this machine's server is not found
        _machine.Write("eng/test-packages.txt", "postgres postgresql demo-databases\n");

        ProcessResult demo = await On("Darwin", _machine.PathOf("ccr"), "demo", "databases").RunAsync(1);

        Assert.Equal(($"{Advice}brew install postgresql@17\n", ""), (demo.Text, Calls));
    }

    [Fact]
    public void Each_package_of_the_quick_and_integration_tests_has_its_names_on_other_systems()
    {
        string[] named = [.. Rows("eng/package-names.txt").Select(row => row[0])];

        Assert.Empty(
            from row in Rows("eng/test-packages.txt")
            where !row[1].StartsWith("conda:", StringComparison.Ordinal) && !named.Contains(row[1])
                && row[2..].Any(QuickOrIntegrationUser().IsMatch)
            select row[1]);
    }

    [Fact]
    public void The_scripts_use_nothing_that_macOS_lacks() => Assert.Empty(
        from script in Scripts
        let text = OnlyForLinux().Replace(File.ReadAllText(Path.Combine(ThisBuild.RepositoryRoot, script)), "")
        from line in text.Split('\n')
        where NotOnMacOs().IsMatch(line.Split(" # ")[0]) && !line.StartsWith('#')
        select $"{script}: {line}");

    [Theory]
    [InlineData("mapfile -t all < <(ls)")]
    [InlineData("declare -A known")]
    [InlineData("exec {descriptor}>&-")]
    [InlineData("echo ${name,,}")]
    [InlineData("make |& tee log")]
    [InlineData("cp -a --reflink=auto a b")]
    [InlineData("find . -printf '%s'")]
    [InlineData("sed -i s/a/b/ file")]
    [InlineData("ls /proc/$$/fd")]
    public void Bash_4_and_GNU_options_are_found(string line) => Assert.Matches(NotOnMacOs(), line);

    private static IEnumerable<string[]> Rows(string table) =>
        File.ReadLines(Path.Combine(ThisBuild.RepositoryRoot, table)).Where(line => line is [not '#', ..])
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries));

    [GeneratedRegex("^([A-Z][A-Za-z]*(:integration)?|build|demo-databases)$")]
    private static partial Regex QuickOrIntegrationUser();

    /// <summary>The functions of pack.sh for archives and the Debian package.</summary>
    [GeneratedRegex(@"(?ms)^(publish|documents|settle|archive|debian)\(\) \{$.*?^\}$")]
    private static partial Regex OnlyForLinux();

    [GeneratedRegex(
        """
        \b(mapfile|readarray|coproc|nproc|sha256sum|md5sum|tac|timeout)\s | \b(declare|local|typeset)\s+-[a-z]*[Agnlu]
        | \s\{\w+\}[<>] | \$\{\w+(,|\^|@\w|\[-) | \|& | &>> | ;;?& | \bwait\s+-n | \[\[?\s+-v\s | \bglobstar\b
        | /proc/ | /dev/shm | \bnogroup\b | \s-printf\b | \b(cp|mv|ln|rm|env|stat|date|touch|sort)\s[^|;]*\s--[a-z]+=
        | \b(sed\s+-i|readlink\s+-[fem]|stat\s+-c|env\s+-C|xargs\s+-d|grep\s+-\w*P|(date|touch)\s+-d|(cp|mv|ln)\s+-t)
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex NotOnMacOs();

    private TestCommand On(string system, params string[] words)
    {
        _machine.Stand("uname", $"echo {system}");
        return new TestCommand(words)
        {
            Limit = Wait.Limit,
            Environment =
            {
                ["PATH"] = _machine.PathOf("stands"),
                ["ROOT"] = _machine.PathOf(""),
                ["CCR_ARTIFACTS"] = null,
            },
        };
    }
}
