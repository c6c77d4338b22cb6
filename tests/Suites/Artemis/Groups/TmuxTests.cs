using System.Diagnostics;
using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;
using static Ccr.Artemis.Groups.Support.OrdinaryUser;

namespace Ccr.Artemis.Groups;

/// <summary>A shell and an editor in tmux go on after kill -9, for a user without any capability.</summary>
[Needs("tmux vim script")]
[Trait("Category", "Long")]
public sealed class TmuxTests : IDisposable
{
    private const string Tmux = "tmux -S socket -f /dev/null";
    private readonly Work _work = new();
    private readonly List<Process> _started = [];

    [Fact]
    public async Task A_new_client_sees_the_same_screen_and_types_on()
    {
        NamedFiles.SetRights(_work.Folder, 0x1FF);
        GroupFolder group = new(_work.Folder, "p");
        Task<int> serving = CcrctlAsync(
            _work, "run --group p", $"-- {Tmux} new-session -d 'PS1=ready: bash --norc' > output 2>&1");
        try
        {
            await ShowsAsync("ready:");
            Process client = Attach();
            await SeesAsync(client, "ready:");
            await TypeAsync(client, "tty > name; vim -u NONE -n text\r", "\"text\" [New");
            await TypeAsync(client, "ibefore the kill\e", "before the kill");
            await TypeAsync(client, "\x1a", "Stopped");
            await TypeAsync(client, "echo half a li", "half a li");
            string screen = Screen();
            await RestartAsync();
            Assert.Equal(screen, Screen());

            client = Attach();
            await SeesAsync(client, "half a li");
            await TypeAsync(client, "ne | tr a-z A-Z\r", "HALF A LINE");
            await TypeAsync(client, "tty | cmp - name && jobs | tr a-z A-Z\r", "STOPPED");
            await TypeAsync(client, "fg\r", "before the kill");
            await TypeAsync(client, "A and after", "before the kill and after");
            await RestartAsync(takesNames: true);

            client = Attach();
            await SeesAsync(client, "before the kill and after");
            await TypeAsync(client, " it\e:wq\r", "HALF A LINE");
            await TypeAsync(client, "sh -c 'echo in $((6 * 7)); exec sleep 600'\r", "in 42");
            await TypeAsync(client, "\x03", "^C");
            await TypeAsync(client, "echo with $?; tty | cmp - name && echo name $?\r", "with 130\nname 0");
            Assert.Equal("before the kill and after it\n", File.ReadAllText(Path.Combine(_work.Folder, "text")));
        }
        finally
        {
            await KillAsync(group, serving);
        }

        async Task RestartAsync(bool takesNames = false)
        {
            Assert.True(await CcrctlAsync(_work, "checkpoint p", ">> output.again 2>&1") == 0, _work.Said());
            await KillAsync(group, serving);
            List<FileStream> others = [];
            string name = File.ReadAllText(Path.Combine(_work.Folder, "name")).Trim();
            while (takesNames && others.Count <= int.Parse(Path.GetFileName(name), null))
            {
                others.Add(new FileStream("/dev/ptmx", FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
            }

            serving = CcrctlAsync(_work, "restart p", ">> output.again 2>&1");
            await ShowsAsync("\n");
            others.ForEach(other => other.Dispose());
        }
    }

    public void Dispose()
    {
        foreach (Process client in _started)
        {
            client.Kill();
            client.Dispose();
        }

        _work.Dispose();
    }

    /// <summary>A client outside the group, at a terminal of its own.</summary>
    private Process Attach()
    {
        _started.Add(Start(
            _work, $"TERM=xterm exec script -qc 'stty rows 25 cols 80; exec {Tmux} attach' /dev/null", isPiped: true));
        return _started[^1];
    }

    private static async Task SeesAsync(Process client, string text)
    {
        using CancellationTokenSource patience = new(TimeSpan.FromSeconds(60));
        char[] more = new char[4096];
        for (string seen = ""; !seen.Contains(text, StringComparison.Ordinal);)
        {
            int count = await client.StandardOutput.ReadAsync(more, patience.Token);
            Assert.True(count > 0, $"The client has ended: {seen}");
            seen += new string(more, 0, count);
        }
    }

    private async Task TypeAsync(Process client, string keys, string shown)
    {
        await client.StandardInput.WriteAsync(keys);
        await ShowsAsync(shown);
    }

    private async Task ShowsAsync(string text)
    {
        try
        {
            await Until.TrueAsync(() => Screen().Contains(text, StringComparison.Ordinal), "", limitMs: 60_000);
        }
        catch (TimeoutException)
        {
            Assert.Fail($"The screen does not show '{text}': {Screen()} {_work.Said()}");
        }
    }

    private string Screen() => Ask("capture-pane -p");

    private string Ask(string command)
    {
        using Process tmux = Start(_work, $"exec timeout 20 {Tmux} -N {command} 2> /dev/null", isPiped: true);
        return tmux.StandardOutput.ReadToEnd();
    }
}
