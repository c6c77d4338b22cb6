using Ccr.Common.Utilities;
using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.Client;

/// <summary>The options of a <see cref="CcrServer"/>.</summary>
public sealed record CcrServerOptions
{
    /// <summary>The Server's name, unique over all nodes: "tokyo.files".</summary>
    public required string Name { get; init; }

    /// <summary>What sort of Server it is: "files", "counter".</summary>
    public required string Kind { get; init; }

    /// <summary>
    /// The number of this start. Store it durably and increase it at each start, so that the manager can reject an
    /// older process.
    /// </summary>
    public required long Incarnation { get; init; }

    /// <summary>
    /// The addresses for Clients, "unix:PATH" or "tcp:HOST:PORT". Empty for a Server in the Client's process.
    /// </summary>
    public IReadOnlyList<string> Addresses { get; init; } = [];

    /// <summary>The path of the manager's Unix socket (<see cref="NodeLayout.ManagerSocket"/>).</summary>
    public required string ManagerSocket { get; init; }

    /// <summary>The path of the Location Server's Unix socket; null: the Server is not registered there.</summary>
    public string? LocationSocket { get; init; }

    /// <summary>The duration of the registration at the Location Server. It is renewed after a third of that.</summary>
    public TimeSpan Lease { get; init; } = ClientLimits.Lease;

    /// <summary>
    /// The last value that was passed to <see cref="OnManagerSeen"/>, or null. The Server rejects a manager with
    /// another log or a lower epoch. Clear it only after <c>ccrctl node reset</c>.
    /// </summary>
    public ManagerIdentity? ManagerSeen { get; init; }

    /// <summary>Replaces <see cref="ManagerSocket"/> where the manager may move.</summary>
    internal Func<string>? CurrentSocket { get; init; }

    /// <summary>For a Server that keeps nothing, with a manager whose store may give a slot a new log.</summary>
    internal bool AcceptsNewLog { get; init; }

    /// <inheritdoc cref="Register.Starts"/>
    internal IReadOnlyList<JournalPosition>? Starts { get; init; }

    /// <summary>Adds the Server's problems and readings to its node's health report. It must not wait.</summary>
    internal Action<HealthFindings>? Health { get; init; }

    /// <summary>Returns all locks that the Server's transactions hold. It is called when an operator asks.</summary>
    internal Func<IReadOnlyList<HeldLock>>? Locks { get; init; }

    /// <summary>Called when the manager has a newer identity. Store it durably for <see cref="ManagerSeen"/>.</summary>
    public Action<ManagerIdentity>? OnManagerSeen { get; init; }

    /// <summary>
    /// If true, the resource is called on the receiving thread. Use it only if the resource never blocks.
    /// </summary>
    public bool RunsInline { get; init; }

    /// <summary>
    /// How long a prepare waits for running requests before it fails. Use zero if a request is always disposed of
    /// before its response is sent.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">It is negative, and not infinite.</exception>
    public TimeSpan RequestPatience
    {
        get;
        init => field = value >= TimeSpan.Zero || value == Timeout.InfiniteTimeSpan
            ? value
            : throw new ArgumentOutOfRangeException(
                nameof(value), value, "RequestPatience must be zero or more, or Timeout.InfiniteTimeSpan for no "
                    + "limit.");
    }

    /// <summary>The program's name in the manager's status, for example "ccr-files 0.1".</summary>
    public string Program { get; init; } = "server";

    /// <summary>Receives log messages about the connection, and about failed calls of the resource.</summary>
    public Action<string>? Log { get; init; }

    /// <summary>Receives the same messages as <see cref="Log"/>, in the category "Ccr.Server".</summary>
    public ILoggerFactory? LoggerFactory { get; init; }

    /// <summary>The clock for timeouts and delays.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The application's client, if it has one. Only a client may ask how a transaction has ended.</summary>
    internal CcrClient? Client { get; init; }

    /// <summary>Writes to <see cref="Log"/> and <see cref="LoggerFactory"/>.</summary>
    internal LineLog Lines
    {
        get => field ?? new(new DelegateLogger(Log, LoggerFactory?.CreateLogger("Ccr.Server")));
        init;
    }

    /// <summary>The log for warnings about the code of handlers.</summary>
    internal LineLog Warnings { get => field ??= Lines; init; }
}
