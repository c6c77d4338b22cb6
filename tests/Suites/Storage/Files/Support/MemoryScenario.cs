using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Tests.Support;

/// <summary>A store in a process that has little memory, over files that are much larger.</summary>
internal static class MemoryScenario
{
    internal const long HeapOctets = 80 << 20;
    internal const int Files = 30, FileOctets = 16 << 20;

    /// <summary>Makes the large files. They hold zeros, which take no space.</summary>
    internal static void LayOut(string root)
    {
        foreach (int i in Enumerable.Range(0, Files))
        {
            using FileStream file = File.Create(Path.Combine(root, $"f{i}"));
            file.SetLength(FileOctets);
        }
    }

    /// <summary>Cuts every file to one octet, and deletes the last one.</summary>
    internal static async Task CutAsync(string root, string state)
    {
        using FileStore store = await OpenAsync(root, state, FileLimits.StoreOctetsMax);
        store.Begin(CrashScenario.Action, Workbench.Branch());
        for (int i = 0; i < Files; i++)
        {
            FileOperation operation = i == Files - 1 ? new DeleteFile() : new ReplaceFile("x"u8.ToArray());
            Assert.IsType<FilesReply>(await AskAsync(store, i, operation));
        }

        Console.WriteLine(store.Prepare(CrashScenario.Action, Workbench.Branch(), Workbench.Manager).Kind);
        Console.WriteLine(store.Commit(CrashScenario.Action, Workbench.Branch(), Workbench.Manager).Outcome);
    }

    /// <summary>Writes into files until the memory is full; then rolls back, and does it once more.</summary>
    internal static async Task FillAsync(string root, string state)
    {
        using FileStore store = await OpenAsync(root, state, long.MaxValue);
        for (int round = 0; round < 2; round++)
        {
            Protocol.Names.AtomicActionId[] actions = [.. Enumerable.Range(round * Files, Files).Select(
                i => new Protocol.Names.AtomicActionId(
                    CrashScenario.Action.Owner, Protocol.Names.Suffix.OfCounter(1, (ulong)i + 1)))];
            FilesMessage? answer = null;
            for (int i = 0; i < Files && answer is not FilesRefused; i++)
            {
                store.Begin(actions[i], Workbench.Branch());
                FilesRequest first = Workbench.Request(store, actions[i], $"f{i}", new ReplaceFile(default));
                answer = await store.ServeAsync(first with { Following = FileOctets });
            }

            Console.WriteLine((answer as FilesRefused)?.Refusal.Text);
            Array.ForEach(actions, action => store.Rollback(action, Workbench.Branch(), Workbench.Manager));
        }
    }

    private static Task<FileStore> OpenAsync(string root, string state, long octetsMax) =>
        FileStore.OpenAsync(new FileStoreOptions { Root = root, StateFolder = state, StoreOctetsMax = octetsMax });

    private static ValueTask<FilesMessage> AskAsync(FileStore store, int file, FileOperation operation) =>
        store.ServeAsync(Workbench.Request(store, CrashScenario.Action, $"f{file}", operation));
}
