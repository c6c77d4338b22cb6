using System.Data;
using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>Sends one list of statements as a batch or a command of ADO.NET, which every driver can execute.</summary>
internal sealed class CommandSender : CommitSender
{
    private DbBatch _batch = null!;
    private bool _hasRow, _blocks;

    public override ValueTask SendAsync(
        DbConnection connection, ReadOnlySpan<CommitStatement> statements, bool oneByOne, DriverUse use,
        CancellationToken cancel)
    {
        _blocks = use.Blocks;
        if (CommitStatement.CountOf(statements) == 1 || !connection.CanCreateBatch)
        {
            return new(statements is [{ HasRow: true } query, .. var rest]
                ? SendAfterQueryAsync(connection, query.ToString(), Join(rest), cancel)
                : Sql.CommitAsync(connection, Join(statements), cancel, _blocks));
        }

        _batch = connection.CreateBatch();
        foreach (CommitStatement statement in statements)
        {
            Add(statement);
        }

        if (oneByOne)
        {
            DriverTraits.AnswerOneByOne(_batch);
        }

        return new(use.KeepsStatements
            ? SendPreparedAsync(connection, cancel)
            : Sql.CommitAsync(connection, _batch, ExecuteAsync, cancel));
    }

    private static string Join(ReadOnlySpan<CommitStatement> statements)
    {
        string text = "";
        foreach (CommitStatement statement in statements)
        {
            text = statement.Head is null ? text : text == "" ? statement.ToString() : $"{text}; {statement}";
        }

        return text;
    }

    private void Add(CommitStatement statement)
    {
        if (statement.Head is null)
        {
            return;
        }

        DbBatchCommand command = _batch.CreateBatchCommand();
        command.CommandText = statement.ToString();
        if (statement.Parameter is { } key)
        {
            DbParameter parameter = command.CreateParameter();
            (parameter.DbType, parameter.Value) = (DbType.Guid, key);
            command.Parameters.Add(parameter);
        }

        _batch.BatchCommands.Add(command);
        _hasRow |= statement.HasRow;
    }

    private Task ExecuteAsync()
    {
        if (!_hasRow)
        {
            return _batch.ExecuteNonQueryAsync(CancellationToken.None);
        }

        // The call is asynchronous even for a blocking caller. In a synchronous call, Npgsql delays all statements but
        // the first.
        Task<DbDataReader> executing = _batch.ExecuteReaderAsync(CancellationToken.None);
        return ReadAsync(_blocks ? new(Blocking.Run(new ValueTask<DbDataReader>(executing))) : new(executing));
    }

    /// <summary>A driver without batches takes two round trips.</summary>
    private async Task SendAfterQueryAsync(DbConnection connection, string query, string rest, CancellationToken cancel)
    {
        using (DbCommand command = Sql.CommandOf(connection, query))
        {
            await ReadAsync(_blocks ? new(command.ExecuteReader()) : new(command.ExecuteReaderAsync(cancel)))
                .ConfigureAwait(false);
        }

        await Sql.CommitAsync(connection, rest, cancel, _blocks).ConfigureAwait(false);
    }

    /// <summary>If the connection has the statements already, nothing is sent to prepare them.</summary>
    private async Task SendPreparedAsync(DbConnection connection, CancellationToken cancel)
    {
        if (_blocks)
        {
            _batch.Prepare();
        }
        else
        {
            await _batch.PrepareAsync(cancel).ConfigureAwait(false);
        }

        await Sql.CommitAsync(connection, _batch, ExecuteAsync, cancel).ConfigureAwait(false);
    }

    /// <summary>Waits for all results, because the last one has the error of the commit.</summary>
    private async Task ReadAsync(ValueTask<DbDataReader> executing)
    {
        DbDataReader reader = await executing.ConfigureAwait(false);
        await using (reader.ConfigureAwait(false))
        {
            do
            {
                if (_blocks ? reader.Read() : await reader.ReadAsync(CancellationToken.None).ConfigureAwait(false))
                {
                    StoreRow(reader);
                }
            }
            while (_blocks
                ? reader.NextResult()
                : await reader.NextResultAsync(CancellationToken.None).ConfigureAwait(false));
        }
    }

    /// <summary>Stores the whole row in <see cref="CommitSender.Values"/>, or nothing after an error.</summary>
    private void StoreRow(DbDataReader row)
    {
        List<string?> values = new(row.FieldCount);
        for (int column = 0; column < row.FieldCount; column++)
        {
            values.Add(row.IsDBNull(column) ? null : row.Text(column));
        }

        Values = values;
    }
}
