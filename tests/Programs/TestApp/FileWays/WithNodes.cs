using Ccr.Client;
using Ccr.Resources.Files;

namespace Ccr.TestApp.FileWays;

/// <summary>The transaction of docs/nodes/getting-started.md, one that appends on each node, and others.</summary>
internal sealed class WithNodes(CcrClient client, CcrFiles files, string[] directories)
{
    private static readonly string[] s_servers = ["tokyo.files", "osaka.files"];

    public Func<int, Task> Named(string work) => work switch
    {
        "transfer" => number => TransferAsync(Work.Account(number)),
        "append" => _ => AppendAsync(),
        "small-file" => _ => ChangeFileAsync(1 << 20),
        "large-file" => _ => ChangeFileAsync(10L << 30),
        _ => throw new ArgumentException($"There is no work {work}.", nameof(work)),
    };

    private Task<CcrOutcome> TransferAsync(string account) => client.RunAsync(s_servers, async (action, cancel) =>
    {
        foreach ((string server, int change) in s_servers.Zip([-1, 1]))
        {
            string? old = await files.ReadTextAsync(action, server, account, forUpdate: true, cancel);
            await files.ReplaceTextAsync(action, server, account, Work.Changed(old!, change), cancel);
        }
    });

    /// <summary>Six transactions, one of each kind, on files of this size. The files have holes.</summary>
    private async Task ChangeFileAsync(long size)
    {
        foreach (string directory in directories)
        {
            foreach (string name in (string[])["sized", "replaced"])
            {
                await using FileStream file = File.Create(Path.Combine(directory, "files", name));
                file.SetLength(size);
            }
        }

        await AtBothAsync((action, server) => files.AppendAsync(action, server, "sized", Work.Entry));
        await AtBothAsync((action, server) => files.WriteAsync(action, server, "sized", size / 2, "new"u8.ToArray()));
        await AtBothAsync((action, server) => files.ReadPartAsync(action, server, "sized", size / 2, 100));
        await AtBothAsync((action, server) => files.MoveAsync(action, server, "sized", "moved"));
        await AtBothAsync((action, server) => files.DeleteAsync(action, server, "moved"));
        await AtBothAsync((action, server) => files.ReplaceAsync(action, server, "replaced", Work.Entry));
    }

    private Task<CcrOutcome> AtBothAsync(Func<AtomicAction, string, Task> work) =>
        client.RunAsync(s_servers, (action, _) => Task.WhenAll(s_servers.Select(server => work(action, server))));

    private Task<CcrOutcome> AppendAsync() => client.RunAsync(s_servers, async (action, cancel) =>
    {
        foreach (string server in s_servers)
        {
            await files.AppendAsync(action, server, Work.Ledger, Work.Entry, cancel);
        }
    });
}
