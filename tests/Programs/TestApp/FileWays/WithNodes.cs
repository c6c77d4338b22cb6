using Ccr.Client;
using Ccr.Resources.Files;

namespace Ccr.TestApp.FileWays;

/// <summary>The transaction of docs/FIRST-NODES.md, and one that appends to a file on each node.</summary>
internal sealed class WithNodes(CcrClient client, CcrFiles files)
{
    private static readonly string[] s_servers = ["tokyo.files", "osaka.files"];

    public Func<int, Task> Named(string work) => work switch
    {
        "transfer" => number => TransferAsync(Work.Account(number)),
        "append" => _ => AppendAsync(),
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

    private Task<CcrOutcome> AppendAsync() => client.RunAsync(s_servers, async (action, cancel) =>
    {
        foreach (string server in s_servers)
        {
            await files.AppendAsync(action, server, Work.Ledger, Work.Entry, cancel);
        }
    });
}
