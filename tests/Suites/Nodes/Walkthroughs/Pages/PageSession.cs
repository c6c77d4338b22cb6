using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using Ccr.Demo;

namespace Ccr.Walkthroughs.Pages;

/// <summary>
/// Types the commands of a page's fences "console" into one bash, one after the other, and reads what they print. A
/// command with "&amp;" at its end stays, and "kill -9 %2" ends the second of these, as at a terminal. Addresses of the
/// page become free ports of the loopback; "scp HOST:FROM TO" copies within the folder, for all machines are one.
/// </summary>
internal sealed partial class PageSession : IDisposable
{
    private const string End = "--end of the command--";
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly Dictionary<string, string> _replaced = [];
    private readonly Lock _gate = new();
    private readonly StringBuilder _printed = new();
    private readonly TestProcess _bash;

    public PageSession(DirectoryInfo folder)
    {
        string programs = Path.Combine(folder.FullName, "bin");
        Directory.CreateDirectory(programs);
        File.WriteAllText(Path.Combine(folder.FullName, "ccr"), $"""
            #!/bin/sh
            program=$1; shift
            case $program in
              up) exec dotnet '{Programs.PathOf("Node")}' "$@" ;;
              ctl) CCR_INVOKED_AS='./ccr ctl' exec dotnet '{Programs.PathOf("Ccrctl")}' "$@" ;;
            esac
            """);
        File.CreateSymbolicLink(Path.Combine(folder.FullName, "samples"), Path.Combine(Programs.Root, "samples"));
        File.WriteAllText(Path.Combine(programs, "scp"), "#!/bin/sh\nexec cp \"${1#*:}\" \"$2\"\n");
        _bash = new TestCommand("bash", "--norc", "--noprofile")
        {
            Directory = folder.FullName,
            Pipes = Pipes.Input | Pipes.Output,
            Environment =
            {
                ["PATH"] = $"{programs}:{Environment.GetEnvironmentVariable("PATH")}",
                [Programs.InContainer] = "true",
            },
            OnOutput = Take,
        }.Start();
        _bash.Input.WriteLine("chmod +x ccr bin/scp; set -m; exec 2>&1");
    }

    /// <summary>Every command of a page, and what it shows below each.</summary>
    public static IEnumerable<(string At, string Command, string[] Shown)> StepsOf(string page)
    {
        string[] lines = File.ReadAllLines(Path.Combine(Programs.Root, page));
        bool inside = false;
        for (int i = 0; i < lines.Length; i++)
        {
            inside = lines[i].StartsWith("```", StringComparison.Ordinal) ? lines[i] == "```console" : inside;
            if (inside && Prompt().Match(lines[i]) is { Success: true } prompt)
            {
                string[] shown = [.. lines.Skip(i + 1).TakeWhile(l => l != "```" && !Prompt().IsMatch(l))];
                yield return ($"{page}:{i + 1}", lines[i][prompt.Length..], [.. shown.Where(l => l.Length > 0)]);
            }
        }
    }

    /// <summary>
    /// Types a command until it prints what the page shows: a node that has just come back may be asked too early. What
    /// is refused has changed nothing, and what is done prints another balance the next time.
    /// </summary>
    public async Task RunAsync(string at, string command, string[] shown)
    {
        string typed = Replace(command);
        Regex[] patterns = [.. shown.Where(l => l != "...").Select(l => ShownLine.PatternOf(l))];
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            int from = Length;
            await _bash.Input.WriteLineAsync($"{typed}\necho '{End}'");
            bool stays = typed.EndsWith('&');
            string printed = await PrintedAsync(from, text =>
                text.Contains(End, StringComparison.Ordinal) && (!stays || Missing(patterns, text) is null));
            if (Missing(patterns, printed) is not { } missing)
            {
                return;
            }

            Assert.True(!stays && Stopwatch.GetElapsedTime(began) < Limit,
                $"{at}: {typed}\ndid not print the line {missing}, but:\n{printed}");
        }
    }

    /// <summary>Ends the shell and all that it has started.</summary>
    public void Dispose() => _bash.Dispose();

    private int Length
    {
        get
        {
            lock (_gate)
            {
                return _printed.Length;
            }
        }
    }

    /// <summary>The first pattern that no line has; names of actions are noted from those that have one.</summary>
    private string? Missing(Regex[] patterns, string printed)
    {
        string[] lines = printed.Split('\n');
        foreach (Regex pattern in patterns)
        {
            Match? found = lines.Select(l => pattern.Match(l)).FirstOrDefault(m => m.Success);
            if (found is null)
            {
                return pattern.ToString();
            }

            foreach (Group name in found.Groups.Values.Where(g => g.Name[0] == 'a'))
            {
                _replaced[name.Name[1..].Replace('_', '.')] = name.Value;
            }
        }

        return null;
    }

    /// <summary>The page's addresses and names of actions, as they are in this run.</summary>
    private string Replace(string text) => Replaceable().Replace(text, found =>
    {
        if (found.Groups["address"].Success && !_replaced.ContainsKey(found.Value))
        {
            _replaced[found.Value] = $"127.0.0.1:{KeptPort.Take()}";
        }

        return _replaced.GetValueOrDefault(found.Value, found.Value);
    });

    private async Task<string> PrintedAsync(int from, Func<string, bool> isWhole)
    {
        long began = Stopwatch.GetTimestamp();
        using PeriodicTimer look = new(TimeSpan.FromMilliseconds(20));
        while (await look.WaitForNextTickAsync())
        {
            string printed;
            lock (_gate)
            {
                printed = _printed.ToString(from, _printed.Length - from);
            }

            if (isWhole(printed) || Stopwatch.GetElapsedTime(began) > Limit)
            {
                return printed;
            }
        }

        return "";
    }

    private void Take(string? line)
    {
        lock (_gate)
        {
            _printed.Append(line).Append('\n');
        }
    }

    [GeneratedRegex(@"^([a-z]+)?\$ ")]
    private static partial Regex Prompt();

    [GeneratedRegex(@"(?<address>\b(127\.0\.0\.1|10\.0\.0\.\d):\d+)|(?<=trace )\d+\.\d+")]
    private static partial Regex Replaceable();
}
