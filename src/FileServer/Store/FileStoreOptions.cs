using Ccr.FileServer.Redo;
using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Redo;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Resources.Files.Store;

/// <summary>How a <see cref="FileStore"/> is set up.</summary>
internal sealed class FileStoreOptions
{
    /// <summary>The Server's name, for those who are told of a failure of its machine.</summary>
    internal string Name { get; init; } = "";

    /// <summary>The folder whose files are served.</summary>
    internal required string Root { get; init; }

    /// <summary>The Server's own folder, outside the root, on a disk that keeps its promises.</summary>
    internal required string StateFolder { get; init; }

    /// <summary>The file that says which commits have begun. A node has it outside the state directory.</summary>
    internal string NotesFile { get => field ?? Path.Combine(StateFolder, "commits"); init; }

    /// <summary>When the machine was started, by the clock of the file system.</summary>
    internal DateTimeOffset Booted { get; init; } =
        TimeProvider.System.GetUtcNow() - TimeSpan.FromMilliseconds(Environment.TickCount64);

    /// <summary>How served files are written.</summary>
    internal FileWriter Writer { get; init; } = new();

    /// <summary>How long a request waits for a lock, before jitter.</summary>
    internal int WaitLimitMs { get; init; } = 2_000;

    /// <summary>How far the wait limit swings either way.</summary>
    internal int WaitJitterPercent { get; init; } = 50;

    /// <summary>Octets of updates that all actions together may keep: at most half of the memory.</summary>
    internal long StoreOctetsMax { get; init; } = MemoryBudget.MostOfThisProcess();

    /// <summary>Files that all actions together may have locked.</summary>
    internal LockedFilesLimit LockedFiles { get; init; } = LockedFilesLimit.OfThisProcess();

    /// <summary>How many threads do the disk work of orders.</summary>
    internal int DiskThreads { get; init; } = 8;

    /// <summary>How new files get their names.</summary>
    internal NewName NewName { get; init; } = new();

    /// <summary>The clock.</summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The source of jitter.</summary>
    internal Random Random { get; init; } = Random.Shared;

    /// <summary>Told what an operator should know.</summary>
    internal ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>
    /// Told once when a commitment could not be completed: what is on the disk is unknown, and the process has to
    /// stop. Recovery does it again.
    /// </summary>
    internal Action<string> Failed { get; init; } = _ => { };

    /// <summary>Called between the steps on the disk.</summary>
    internal Action<FaultPoint> Fault { get; init; } = _ => { };
}
