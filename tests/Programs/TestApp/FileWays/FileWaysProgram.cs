using Ccr.Client;
using Ccr.Resources.Files;
using Ccr.TestApp.CommitWays;

namespace Ccr.TestApp.FileWays;

/// <summary>
/// One way to change a file on each of two nodes, with the default settings of .NET and Ccr. The arguments are "ccr" or
/// "hand", and the data directories of tokyo and osaka.
/// </summary>
internal static class FileWaysProgram
{
    public static async Task RunAsync(string[] args)
    {
        if (args[0] == "ccr")
        {
            await using CcrClient client = await CcrClient.ConnectAsync(Path.Combine(args[1], "manager.sock"));
            await using CcrFiles files = new();
            await Turns.ServeAsync("transfer", new WithNodes(client, files, args[1..3]).Named);
        }
        else
        {
            ThreadPool.SetMinThreads(workerThreads: 100, completionPortThreads: 1); // each client blocks a thread
            await Turns.ServeAsync("transfer", new ByHand(args[1], args[2]).Named);
        }
    }
}
