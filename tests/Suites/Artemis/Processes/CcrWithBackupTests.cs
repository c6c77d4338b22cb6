using System.Net;
using System.Net.Sockets;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>A backup could restore an old log, so a Ccr application with one reaches nothing past its doors.</summary>
[Trait("Category", "Long")]
public sealed class CcrWithBackupTests : IDisposable
{
    private const string StartsCcr = "ctypes.CDLL(None).jacket_note_ccr()";

    private readonly TcpListener _outside = new(IPAddress.Loopback, 0);

    public CcrWithBackupTests() => _outside.Start();

    private string Connects =>
        $"socket.socket().connect_ex(('127.0.0.1', {((IPEndPoint)_outside.LocalEndpoint).Port}))";

    [Fact]
    public async Task Neither_it_nor_another_process_connects_outside()
    {
        await using Scripted script = new();
        await script.StartAsync("import subprocess");
        new GroupSettings { Backup = "osaka" }.Write(script.Program.Folder.Root);
        await script.AskAsync(StartsCcr);

        Assert.Equal("13", await script.AskAsync(Connects)); // EACCES
        Assert.Equal(
            "13", await script.AskAsync($"subprocess.call(['python3', '-c', \"import socket; exit({Connects})\"])"));
        await script.Program.TakeAsync();

        new GroupSettings().Write(script.Program.Folder.Root);
        Assert.Equal("0", await script.AskAsync(Connects));
    }

    [Fact]
    public async Task It_does_not_start_after_such_a_connection()
    {
        await using Scripted script = new();
        await script.StartAsync("import subprocess");
        new GroupSettings { Backup = "osaka" }.Write(script.Program.Folder.Root);

        Assert.Equal("0", await script.AskAsync(Connects));
        Assert.Equal("74", await script.AskAsync($"subprocess.call(['python3', '-c', 'import ctypes; {StartsCcr}'])"));
    }

    public void Dispose() => _outside.Dispose();
}
