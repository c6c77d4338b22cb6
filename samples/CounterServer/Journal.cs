using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Samples.CounterServer;

[JsonConverter(typeof(JsonStringEnumConverter<Step>))]
internal enum Step
{
    Start,
    Prepare,
    Commit,
    Rollback,
    CommitOnePhase,
    Forget,
    ManagerSeen,
    ManagerCleared,
}

/// <summary>
/// One line of the journal. It identifies the branch, and the manager that may finish it (Node, Log and Epoch).
/// </summary>
internal sealed record Entry(
    Step Step, string Action = "", string Branch = "", string Node = "", UInt128 Log = default, uint Epoch = 0)
{
    /// <summary>What the branch adds to the counter.</summary>
    public long Amount { get; init; } = 1;

    /// <summary>Identifies the manager's start. An old copy of its log is recognized by this.</summary>
    public LogStart? Start { get; init; }

    [JsonIgnore]
    public string Key => $"{Action} {Branch}";

    /// <summary>The branch's tag is the sum of its requests. A branch without a request adds one.</summary>
    public static Entry Of(Step step, BranchContext branch) => Of(step, branch.Manager) with
    {
        Action = branch.Action.ToString(),
        Branch = branch.Branch.ToString(),
        Amount = (long?)branch.Tag ?? 1,
    };

    public static Entry Of(Step step, ManagerIdentity manager) =>
        new(step, "", "", manager.Node.ToString(), manager.Log.Value, manager.Epoch) { Start = manager.Start };

    public ManagerIdentity ToManager() => new(NodeName.Parse(Node), new LogIdentity(Log), Epoch) { Start = Start };

    public FoundBranch ToFound() =>
        AtomicActionId.TryParse(Action, out AtomicActionId? action) && BranchId.TryParse(Branch, out BranchId? branch)
            ? new(action, branch, ToManager(), Step == Step.Prepare ? FoundState.Ready : FoundState.Committed)
            : throw new InvalidDataException($"The journal is damaged: '{Key}' is not a branch.");
}

/// <summary>An append-only file of JSON lines. A real resource would also checksum and compact it.</summary>
internal sealed class Journal : IDisposable
{
    private readonly FileStream _file;

    /// <summary>Locks the file against a second process, and replays its entries.</summary>
    public Journal(string path, Action<Entry> replay)
    {
        _file = new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        byte[] bytes = new byte[_file.Length];
        _file.ReadExactly(bytes);

        // A crash can leave an incomplete last line. Nobody has relied on it, because its Append never returned.
        int complete = Array.LastIndexOf(bytes, (byte)'\n') + 1;
        _file.SetLength(complete);
        string text = Encoding.UTF8.GetString(bytes, 0, complete);
        foreach (string line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            replay(JsonSerializer.Deserialize<Entry>(line)!);
        }
    }

    /// <summary>Returns when the entry is on disk.</summary>
    public void Append(Entry entry)
    {
        try
        {
            _file.Write(Encoding.UTF8.GetBytes(JsonSerializer.Serialize(entry) + "\n"));
            _file.Flush(flushToDisk: true);
        }
        catch (IOException e)
        {
            // The entry may or may not be durable. Do not guess: the next start reads what is there.
            Environment.FailFast($"The journal cannot be written: {e.Message}");
        }
    }

    public void Dispose() => _file.Dispose();
}
