using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>A rollback that leaves writes behind. A retry would repeat those writes.</content>
internal sealed partial class XaBranch
{
    bool ISessionBranch.MayKeepWrites => Where.TwoPhase is { MayKeepWrites: true } && !IsReadOnly;

    /// <summary>Forbids every retry if a rollback was incomplete, and returns the dialect's error.</summary>
    internal Refusal? RefuseIfWritesKept()
    {
        if (Where.TwoPhase?.KeptWritesOf(Inner) is not { } kept)
        {
            return null;
        }

        Refuse(Of(kept));
        return kept;
    }

    /// <summary>Executes a statement of a savepoint. Throws if it is a rollback, and incomplete.</summary>
    internal async Task<int> ExecuteSavepointAsync(DbCommand command, bool blocks, CancellationToken cancellation)
    {
        // A deadlock among the rows of a reader has not passed through Ccr, and the next error replaces its warning.
        bool rollsBack = command.CommandText.StartsWith("ROLLBACK", StringComparison.Ordinal);
        _isGuarded &= !rollsBack;
        await (rollsBack ? ThrowIfWritesKeptAsync(blocks) : Task.CompletedTask).ConfigureAwait(false);
        int rows = blocks
            ? command.ExecuteNonQuery()
            : await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
        await (rollsBack ? ThrowIfWritesKeptAsync(blocks) : Task.CompletedTask).ConfigureAwait(false);
        return rows;
    }

    /// <summary>A deadlock's victim is rolled back by its failed statement, which alone has the warning.</summary>
    private bool MayHaveKeptWrites(Exception error) => Where.TwoPhase is { MayKeepWrites: true } && !IsReadOnly
        && error is DbException and not XaSessionEndedException
        && Where.Dialect.Translate(error).Code == RefusalCode.Deadlock;

    private async Task ThrowIfWritesKeptAsync(bool blocks)
    {
        Task look = Where.TwoPhase?.LookForKeptWritesAsync(Inner, CancellationToken.None) ?? Task.CompletedTask;
        if (blocks)
        {
            Blocking.Run(look);
        }

        await look.ConfigureAwait(false);
        if (RefuseIfWritesKept() is { } kept)
        {
            throw ErrorOf(Of(kept), cause: null);
        }
    }

    private static XaSessionEndedException ErrorOf(Refusal kept, Exception? cause) =>
        new(kept.Text, new CcrRefusedException(kept, cause));
}
