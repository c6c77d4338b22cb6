using Ccr.CcrManager.Health;
using Ccr.Client.Watching;
using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Monitoring;

/// <summary>The node or the application that a console shows.</summary>
internal interface IConsoleSource
{
    /// <summary>True for an application. It measures its own transactions, since most never reach a manager.</summary>
    bool IsApplication { get; }

    /// <summary>The manager's socket.</summary>
    string Socket { get; }

    /// <summary>The directory for ccrctl --data; empty if there is none.</summary>
    string Directory { get; }

    /// <summary>The slots of the log store that are not free; empty where the log is in a directory.</summary>
    IEnumerable<Replica> Replicas { get; }

    /// <summary>The application's recent transactions. Null for a node.</summary>
    TransactionJournal? Journal => null;

    IEnumerable<PastProblem> EndedProblems { get; }

    Task<NodeHealth> HealthAsync(CancellationToken cancellation);

    sealed string Ccrctl(string arguments) =>
        Directory.Length == 0 ? $"ccrctl {arguments}" : $"ccrctl --data {ShellWord.Quoted(Directory)} {arguments}";
}

/// <summary>A slot, and the process that runs it.</summary>
internal sealed record Replica(
    string Node, string Owner, HealthLevel Level, string State, string? Host, string? Version);
