using System.IO.MemoryMappedFiles;
using Ccr.Artemis.Groups.Doors;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>An ordinary user's server cannot see that root has mapped a file. It still has root's writes.</summary>
[Trait("Category", "Long")]
[Needs("root")]
public sealed class OutsideMappingTests
{
    private const int At = 12_000;

    [Theory]
    [InlineData("os.pwrite(table, os.urandom(8), 0)", 8192)]
    [InlineData("memory[:8] = os.urandom(8)", 8192)]
    [InlineData("pass", 8192)]
    [InlineData("pass", 16)]
    public async Task A_checkpoint_has_what_another_user_has_written_through_a_mapping(string own, int kibibytes)
    {
        await using Doored doored = new();
        doored.Work.Write("server.py", $"""
            import mmap, os, socket
            table = os.open("table", os.O_RDWR | os.O_CREAT, 0o644); os.write(table, b"a" * ({kibibytes} << 10))
            {(own.StartsWith("memory", StringComparison.Ordinal) ? "memory = mmap.mmap(table, 4096)" : "")}
            listener = socket.create_server(("127.0.0.1", 80)); print("listens", flush=True)
            while True:
                with listener.accept()[0] as client:
                    client.recv(99); {own}; client.send(os.pread(table, 1, {At}))
            """);
        doored.Run("--door", $"127.0.0.1:{doored.Port}=p:80", "--", "/usr/bin/python3", "server.py");
        await doored.UntilAsync(() => doored.Said.Contains("listens", StringComparison.Ordinal), "it listens");
        using MemoryMappedFile file = MemoryMappedFile.CreateFromFile(Path.Combine(doored.Work.Folder, "table"));
        using MemoryMappedViewAccessor view = file.CreateViewAccessor();
        for (char version = 'A'; version <= 'Z'; version++)
        {
            view.Write(At, (byte)version);
            await Task.Delay(100); // only then does an unchanged time count
            Assert.Equal($"{version}", await doored.AskAsync("read"));
        }

        await doored.KillAsync();
        view.Write(At, (byte)'?');
        await doored.RestartAsync();

        Assert.Equal("Z", await doored.AskAsync("read"));
    }
}
