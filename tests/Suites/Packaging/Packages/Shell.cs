namespace Ccr.Packages;

/// <summary>Runs commands in bash, as somebody types them.</summary>
/// <param name="folder">Where they run.</param>
/// <param name="prefix">Arguments of env(1), before "bash": variables, or a command that leads elsewhere.</param>
internal sealed class Shell(string folder, params string[] prefix)
{
    // Inherited descriptors are closed: on another machine they lead nowhere, which a checkpoint refuses.
    // The first command that fails ends the script, and with it what runs in the background.
    // "soon COMMAND" repeats a command until it succeeds.
    private const string Prelude = """
        exec 2>&1 </dev/null
        for open in /proc/$$/fd/*; do [ ${open##*/} -le 2 ] || eval "exec ${open##*/}>&-"; done
        set -e
        trap 'echo "failed: $BASH_COMMAND"' ERR
        trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
        soon() { local last=$((SECONDS + 120)); until "$@"; do [ $SECONDS -lt $last ] || return; sleep 0.2; done; }
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(Checkout.IsSoak ? 60 : 20);

    /// <summary>What the commands print; they have to succeed.</summary>
    public async Task<string> RunAsync(string commands)
    {
        (int code, string printed) = await TryAsync(commands);
        Assert.True(code == 0, $"{commands}\nended with code {code}:\n{printed}");
        return printed;
    }

    /// <summary>The exit code, and what was printed. <paramref name="kill"/> is kill -9 for all processes.</summary>
    public async Task<(int Code, string Printed)> TryAsync(string commands, CancellationToken kill = default)
    {
        string[] words = ["env", .. prefix, "bash", "-c", $"{Prelude}\ncd '{folder}'\n{commands}"];
        using TestProcess bash = new TestCommand(words)
        {
            Pipes = Pipes.Output,
            Environment = { ["DOTNET_CLI_UI_LANGUAGE"] = "en", ["MSBUILDDISABLENODEREUSE"] = "1" },
        }.Start();
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(kill);
        end.CancelAfter(Limit);
        await using CancellationTokenRegistration killing = end.Token.Register(() => bash.Kill(true));
        (int code, string printed, _) = await bash.WaitAsync();
        return (code, printed.Trim());
    }
}
