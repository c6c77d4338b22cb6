using System.Net;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Services.Tests;

/// <summary>Two nodes without certificates on one machine, each the process of a user of its own.</summary>
[Trait("Category", "Integration")]
public sealed class OtherUsersNodeTests : IDisposable
{
    private static readonly string[] AsNobody =
        ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups", "--no-new-privs"];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-who-");
    private readonly TaskCompletionSource _isUp = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _isTurnedAway = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Needs(Prerequisites.Root)]
    public async Task Another_users_node_is_turned_away_until_it_is_named_and_both_logs_say_why(bool named)
    {
        string[] naming = named ? ["--access", "group=65534", "--access", "serve=65534"] : [];
        using TestProcess tokyo = RunningProgram.Start(
            "ccr-node", _folder.FullName,
            ["up", "--node", "tokyo", "--data", "tokyo", "--listen", "127.0.0.1:0", .. naming]);
        string address = (await tokyo.PrintsAsync("CCR Manager")).Split(' ')[^1];
        await tokyo.PrintsAsync("Ctrl-C");
        DirectoryInfo theirs = _folder.CreateSubdirectory("theirs");
        Open(_folder);
        Open(theirs);

        using TestProcess nara = Start(AsNobody, theirs.FullName, address);
        try
        {
            if (!named)
            {
                await _isTurnedAway.Task.WaitAsync(Wait.Token());
                tokyo.Signal("TERM");
                string log = (await tokyo.WaitAsync()).Error;
                Assert.Contains("may not connect as another node: grant that with the setting Access:Serve", log,
                    StringComparison.Ordinal);
            }
            else
            {
                NodeLayout layout = new(Path.Combine(theirs.FullName, "nara"));
                await _isUp.Task.WaitAsync(Wait.Token());
                await using LocationClient client = await LocationClient.ConnectAsync("unix:" + layout.LocationSocket);
                await Wait.UntilAsync(
                    () => client.LookUpAsync("tokyo.files", fresh: true), answer => answer is PlaceFound);
            }
        }
        finally
        {
            await nara.KillAsync();
        }
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static void Open(DirectoryInfo folder)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(folder.FullName, (UnixFileMode)0x1FF); // the other user's too
        }
    }

    private TestProcess Start(string[] asUser, string folder, string peer)
    {
        string[] words = [.. asUser, "dotnet", Path.Combine(AppContext.BaseDirectory, "ccr-node.dll"), "up",
            "--node", "nara", "--data", "nara", "--listen", $"{IPAddress.Loopback}:0", "--peer", "tokyo=" + peer];
        return new TestCommand(words)
        {
            Directory = folder,
            Environment = { ["HOME"] = folder },
            OnError = line => Note(line, "tokyo closed the connection without a response", _isTurnedAway),
            OnOutput = line => Note(line, "Ctrl-C", _isUp),
        }.Start();
    }

    private static void Note(string? line, string awaited, TaskCompletionSource happened)
    {
        if (line?.Contains(awaited, StringComparison.Ordinal) == true)
        {
            happened.TrySetResult();
        }
    }
}
