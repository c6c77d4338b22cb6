using System.Collections.Concurrent;
using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <content>A store that takes no writes is down, so the heartbeat fails while a write to the log does.</content>
internal sealed partial class StoreConnection
{
    /// <summary>
    /// How long a write must keep failing before the store counts as down. A shorter failure is only a lost connection.
    /// </summary>
    private static readonly TimeSpan FailsAfter = TimeSpan.FromSeconds(1);

    private static readonly ConditionalWeakTable<StoreDatabases, StoreConnection> Writers = [];

    private readonly ConcurrentDictionary<string, FailingWrite> _failing = [];

    /// <summary>The store's connection that has written a log, or null.</summary>
    private StoreConnection? Writer => Writers.TryGetValue(databases, out StoreConnection? writer) ? writer : null;

    /// <summary>Writes a batch. False when its slot has another mark or another position.</summary>
    /// <inheritdoc cref="Run"/>
    public bool TryWrite(StoreSql sql, BatchWrite write, CancellationToken cancel)
    {
        long began = databases.Time.GetTimestamp();
        bool isWritten;
        try
        {
            // The caller has to know whether a rejected write into a reserved batch was sent before.
            isWritten = Use(() => Send(sql, write, cancel), mayRetry: write.Fills == 0, cancel);
        }
        catch (IOException e)
        {
            _failing[write.Node] = _failing.GetValueOrDefault(write.Node) is { } earlier && earlier.Closing == cancel
                ? earlier with { Failure = e }
                : new FailingWrite(e, began, cancel);
            throw;
        }

        _failing.TryRemove(write.Node, out _);
        if (write.Snapshot is not null && Writers.TryAdd(databases, this))
        {
            CheckPool(cancel); // the first slot's first write comes before any transaction
        }

        return isWritten;
    }

    /// <summary>A prepared statement spares the server the planning, and both sides the batch's text.</summary>
    private bool Send(StoreSql sql, BatchWrite write, CancellationToken cancel)
    {
        if (!write.IsPlain || _losesStatements || _session is not { IsDirect: true, Before: "" }
            || sql.PlainWrite is not { } text)
        {
            return Execute(Wrap(sql.Write(write), mayKeep: true), row => 0, write.State, cancel).Count > 0;
        }

        bool isFirst = _preparedWrite is null;
        ReadOnlySpan<object> values = [write.Node, write.Mark, write.From, write.To, write.Batch.ToArray()];
        DbCommand command = _preparedWrite ??= Sql.CommandOf(_connection!, text);
        for (int i = 0; i < values.Length; i++)
        {
            if (isFirst)
            {
                command.Parameters.Add(command.CreateParameter());
            }

            command.Parameters[i].Value = values[i];
        }

        return Execute(command, row => 0, prepares: isFirst, cancel).Count > 0;
    }

    /// <summary>
    /// Fails the heartbeat while a write keeps failing. The heartbeat counter then stops, so a replica that can write
    /// takes the slot over.
    /// </summary>
    private void ThrowIfWritesFail()
    {
        if (_failing.Values.FirstOrDefault(one => !one.Closing.IsCancellationRequested
            && databases.Time.GetElapsedTime(one.Since) >= FailsAfter) is { } write)
        {
            throw new IOException($"A write to the log keeps failing. {write.Failure.Message}", write.Failure);
        }
    }

    /// <param name="Failure">The error of the last attempt.</param>
    /// <param name="Since">The timestamp of the first attempt.</param>
    /// <param name="Closing">The write is repeated until this token is canceled.</param>
    private sealed record FailingWrite(IOException Failure, long Since, CancellationToken Closing);
}
