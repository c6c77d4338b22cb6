using System.Net.Sockets;
using Ccr.Artemis.Groups.Support;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>Behind a door a program either responds, or is not started.</summary>
[Trait("Category", "Long")]
public sealed class OrdinaryProgramTests
{
    [Fact]
    public async Task A_program_that_the_jacket_cannot_follow_is_denied_at_every_exec()
    {
        await using Doored doored = new();
        doored.Work.Write("start", $$"""
            cp '{{Rounds.Named("foreign")}}' service; ln -s /lib64/ld-linux-x86-64.so.2 other-loader
            printf '#!./service\n' > script; chmod +x script
            ./service
            ./script
            env PATH=/nowhere:. service
            /usr/bin/python3 -c 'import os; os.posix_spawn("service", ["s"], {})'
            /usr/bin/python3 -c 'import os; os.execve(os.open("service", os.O_PATH), ["s"], {})'
            '{{Rounds.Named("unjacketed")}}' start
            CCR_ARTEMIS_ALLOW=untracked ./service
            /sbin/ldconfig -p > /dev/null && echo libraries listed
            exec ./service
            """);

        doored.Run("--door", $"127.0.0.1:{doored.Port}=p:80", "--", "sh", "start");

        Assert.Equal(126, await doored.Serving.WaitAsync(Doored.Patience));
        Assert.Equal(
            (6, 1, 1, 1),
            (Count("not built for glibc"), Count("to the end"), Count("it ran"), Count("listed")));

        int Count(string words) => doored.Said.Split(words).Length - 1;
    }

    /// <summary>The server responds only once it has run out of descriptors.</summary>
    [Fact]
    public async Task A_burst_of_clients_beyond_the_descriptor_limit_is_served()
    {
        await using Doored doored = new();
        doored.Work.Write("server.py", """
            import contextlib, socket
            listener = socket.create_server(("127.0.0.1", 80), backlog=200)
            print("listens", flush=True)
            clients = []
            with contextlib.suppress(OSError):
                while True:
                    clients.append(listener.accept()[0])
            for client in clients:
                client.send(b"x")
            for client in clients:
                while client.recv(100):
                    pass
                client.close()
            while True:
                with listener.accept()[0] as client:
                    client.recv(100)
                    client.send(b"x")
            """);
        doored.Run(
            "--door", $"127.0.0.1:{doored.Port}=p:80", "--", "sh", "-c", "ulimit -n 64; /usr/bin/python3 server.py");
        await doored.UntilAsync(() => doored.Said.Contains("listens", StringComparison.Ordinal), "the program listens");

        await Task.WhenAll(Enumerable.Range(0, 100).Select(async _ =>
        {
            await using NetworkStream client = await doored.CallAsync("hello");
            byte[] response = new byte[1];
            await client.ReadExactlyAsync(response);
            Assert.Equal((byte)'x', response[0]);
        })).WaitAsync(Doored.Patience);
    }
}
