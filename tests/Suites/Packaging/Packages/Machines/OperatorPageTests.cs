using System.Text.RegularExpressions;

namespace Ccr.Packages.Machines;

/// <summary>The manual's commands that need a whole machine are run on one, as they stand there.</summary>
[Trait("Category", "Long")]
public sealed partial class OperatorPageTests
{
    [Fact]
    public void No_command_for_a_whole_machine_stands_where_no_test_runs_it()
    {
        // LibraryTests runs the last block, and FirstHourTests all others.
        Assert.Equal(Manual.Commands(Manual.Start, "dotnet tool install"), Manual.Fences(Manual.Start)[^1]);
        Assert.Empty(
            from page in ManualPage.All.Where(p => !p.StartsWith("samples/", StringComparison.Ordinal))
            from piece in ManualPage.PiecesOf(page)
            where piece.Language == "console"
                || (piece.Language == "sh" && page is not (Manual.Readme or Manual.Start or Manual.Deploy))
            where !SidecarGuideTests.Blocks.Contains(string.Join('\n', piece.Lines))
            from line in piece.Lines
            where NeedsMachine().IsMatch(line)
            select $"{piece.At}: {line}");
    }

    /// <summary>The programs of the tar, without .NET; the machine has both addresses of the pages.</summary>
    [Fact]
    public async Task The_commands_for_two_nodes_run_from_the_tar()
    {
        await using ThrowawayMachine machine = await BootAsync();
        string[] backup = Manual.Commands("docs/artemis/getting-started.md", "artemis backup").Split('\n');
        string printed = await machine.RunAsync($$"""
            mount -t tmpfs none '{{ThrowawayMachine.Dotnet}}'
            cp samples/count.py ~; tar -xf dist/*linux-x64.tar.gz -C ~; cd; PATH=$(echo ~/ccr-*-linux-x64):$PATH
            ip address add 10.0.0.1 dev lo; ip address add 10.0.0.2 dev lo
            for node in tokyo osaka; do ccrctl --data data/$node node init $node; done
            ccrctl --data data/tokyo node trust data/osaka/tls/node.crt
            ccrctl --data data/osaka node trust data/tokyo/tls/node.crt
            set -m
            ccr-node --node tokyo --data data/tokyo --listen 10.0.0.1:7400 --peer osaka=10.0.0.2:7400 &
            ccr-node --node osaka --data data/osaka --listen 10.0.0.2:7400 --peer tokyo=10.0.0.1:7400 &
            export CCR_DATA=data/tokyo
            soon ccrctl run 'tokyo.files:accounts/alice write 100' 'osaka.files:accounts/bob write 50'
            {{string.Join('\n', Manual.Fences("docs/reference/ccrctl.md"))}}
            {{Manual.Fences("docs/internals/WIRE.md", "console")[0].Split('\n')[0].TrimStart('$')}}

            unset CCR_DATA; mkdir work tokyo osaka
            HOME=~/osaka {{backup[0]}} &
            HOME=~/tokyo {{backup[1]}} >work/numbers 2>work/errors &
            soon eval 'HOME=~/osaka ccrctl artemis list | grep committed'
            kill -9 %1 %4; kill -INT %3; soon eval '! pgrep -x "ccrctl|python3"'
            reached=$(wc -l <work/numbers); rm -r tokyo work/*
            HOME=~/osaka {{Manual.Commands("docs/artemis/getting-started.md", "artemis restart count")}} &
            soon grep -sx $((reached + 3)) work/numbers
            diff <(head -n $reached work/numbers) <(seq $reached)
            """);
        Assert.Contains("50 -> 80", printed, StringComparison.Ordinal);
        Assert.Contains("trans-open : { reference 7", printed, StringComparison.Ordinal);
    }

    /// <summary>A machine with the packages in dist.</summary>
    internal static async Task<ThrowawayMachine> BootAsync()
    {
        string packed = await Checkout.PackAsync(Checkout.Programs);
        ThrowawayMachine machine = await ThrowawayMachine.BootAsync();
        await machine.RunAsync($"rm -rf dist; ln -s '{packed}' dist");
        return machine;
    }

    [GeneratedRegex(@"^\s*(\w*\$ )?(sudo|user(add|mod)|systemctl|install|apt|dpkg|dotnet publish|ccrctl service)\b")]
    private static partial Regex NeedsMachine();
}
