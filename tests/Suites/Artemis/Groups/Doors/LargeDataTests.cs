using System.Globalization;
using System.Security.Cryptography;
using Ccr.Artemis.Groups.Doors;
using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Tests.Groups.Support;
using Ccr.Demo;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>A response's cost follows what was written, also in a runtime with threads (ADR 40).</summary>
[Trait("Category", "Long")]
public sealed class LargeDataTests
{
    private const int FileMiB = 64, Requests = 21;
    private const string Data = "head -c 64M /dev/urandom >data";

    [Fact]
    [Needs("node")]
    public Task Node() => ReadsLittleAsync($"{Data}; exec {Ledgers.Node} 8080 sqlite", "data", "append", "overwrite");

    [Fact]
    public Task ASP_NET_Core() => ReadsLittleAsync($"{Data}; exec {Ledgers.Dotnet}", "data", "append", "overwrite");

    [Fact]
    [Needs(Ledgers.JavaProgram)]
    public Task Java() => ReadsLittleAsync($"{Data}; exec {Ledgers.Java}", "data", "append", "overwrite");

    [Fact]
    [Needs($"node {Ledgers.ValkeyProgram}")]
    public Task Valkey() => ReadsLittleAsync(
        $"{Shell.Line("/usr/bin/python3", Ledgers.PathOf("valkey_file.py"))} {FileMiB}; "
        + $"{Ledgers.Valkey("--auto-aof-rewrite-percentage 0")}; exec {Ledgers.Node} 8080 valkey",
        "appendonlydir/appendonly.aof.1.incr.aof", "orders/one");

    private static async Task ReadsLittleAsync(string script, string file, params string[] paths)
    {
        await using Doored doored = new();
        Directory.CreateDirectory(Path.Combine(doored.Work.Folder, "files"));
        NamedFiles.SetRights(Path.Combine(doored.Work.Folder, "files"), 0x1FF);
        doored.Run(
            "--door", $"127.0.0.1:{doored.Port}=p:8080", "--files", "files", "--", "bash", "-c",
            $"cd files; umask 022; ({Ledgers.AwaitPort(8080)}; echo listens) & {script}");
        await doored.UntilAsync(() => doored.Said.Contains("listens", StringComparison.Ordinal), "it listens");
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        int server = ServerOf(doored.Group);
        foreach (string path in paths)
        {
            List<long> read = [];
            for (int request = 0; request < Requests; request++)
            {
                long before = BytesReadBy(server);
                using HttpResponseMessage response =
                    await http.PostAsync(new Uri($"http://127.0.0.1:{doored.Port}/{path}"), null);
                response.EnsureSuccessStatusCode();
                read.Add(BytesReadBy(server) - before);
            }

            // The server also reads segments to compact them, and the memory of .NET that has a descriptor.
            long median = read.Order().ElementAt(Requests / 2);
            Assert.True(median < FileMiB << 20, $"{path}: {string.Join(' ', read)}");
        }

        string name = Path.Combine(doored.Work.Folder, "files", file);
        byte[] saved = SHA256.HashData(await File.ReadAllBytesAsync(name));
        await doored.KillAsync();
        await File.WriteAllTextAsync(name, "");
        await doored.RestartAsync();
        Assert.Equal(saved, SHA256.HashData(await File.ReadAllBytesAsync(name)));
    }

    /// <summary>The launcher's parent, which is above process 1.</summary>
    private static int ServerOf(GroupFolder group) =>
        (int)Field((int)Field(group.Init!.Value, "status", "PPid:"), "status", "PPid:");

    private static long BytesReadBy(int pid) => Field(pid, "io", "rchar:");

    private static long Field(int pid, string file, string name) => long.Parse(
        File.ReadLines($"/proc/{pid}/{file}").First(line => line.StartsWith(name, StringComparison.Ordinal))
            .AsSpan(name.Length),
        CultureInfo.InvariantCulture);
}
