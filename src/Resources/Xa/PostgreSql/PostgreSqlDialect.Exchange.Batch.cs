using System.Data.Common;

namespace Ccr.Resources.Xa;

public sealed partial class PostgreSqlDialect
{
    private sealed partial class Exchange
    {
        /// <summary>The exchange as a batch of ADO.NET, which every driver can execute.</summary>
        private sealed class Batch(Exchange exchange, DbConnection connection, DriverUse use)
        {
            private readonly string _question = $"{XidQuestion}{exchange.SessionColumns}, {PostgreSqlDialect.Life}";
            private DbBatch _batch = null!;

            /// <summary>
            /// PostgreSQL 18 makes a batch an implicit transaction, which PREPARE accepts. So its success would not
            /// prove that the branch was still open. SAVEPOINT fails there.
            /// </summary>
            private bool NeedsSavepoint =>
                exchange.Hints is not null && string.CompareOrdinal(connection.ServerVersion, "18") >= 0;

            public Task RunAsync(string order, bool oneByOne, CancellationToken cancel)
            {
                if (!connection.CanCreateBatch)
                {
                    return RunApartAsync(order, cancel);
                }

                _batch = BatchFor(order);
                if (oneByOne)
                {
                    DriverTraits.AnswerOneByOne(_batch);
                }

                return use.KeepsStatements
                    ? RunPreparedAsync(cancel)
                    : Sql.CommitAsync(connection, _batch, ExecuteAsync, cancel);
            }

            private DbBatch BatchFor(string order) =>
                (NeedsSavepoint, exchange.Pins) switch
                {
                    (false, false) => Sql.BatchOf(connection, _question, order),
                    (false, true) => Sql.BatchOf(connection, _question, order, "BEGIN"),
                    (true, false) => Sql.BatchOf(connection, _question, "SAVEPOINT ccr", order),
                    (true, true) => Sql.BatchOf(connection, _question, "SAVEPOINT ccr", order, "BEGIN"),
                };

            private Task ExecuteAsync()
            {
                // Also where the thread waits: for a synchronous call Npgsql has another thread send all but the first
                // statement, and the order leaves later.
                Task<DbDataReader> asked = _batch.ExecuteReaderAsync(CancellationToken.None);
                if (use.Blocks)
                {
                    Read(Blocking.Run(new ValueTask<DbDataReader>(asked)));
                    return Task.CompletedTask;
                }

                return ReadAsync(asked, CancellationToken.None);
            }

            /// <summary>For a driver without batches.</summary>
            private async Task RunApartAsync(string order, CancellationToken cancel)
            {
                using (DbCommand command = Sql.CommandOf(connection, _question))
                {
                    if (use.Blocks)
                    {
                        Read(command.ExecuteReader());
                    }
                    else
                    {
                        await ReadAsync(command.ExecuteReaderAsync(cancel), cancel).ConfigureAwait(false);
                    }
                }

                await Sql.CommitAsync(connection, order, cancel, use.Blocks).ConfigureAwait(false);
            }

            /// <summary>Where the connection has the statements already, nothing is sent to prepare them.</summary>
            private async Task RunPreparedAsync(CancellationToken cancel)
            {
                if (use.Blocks)
                {
                    _batch.Prepare();
                }
                else
                {
                    await _batch.PrepareAsync(cancel).ConfigureAwait(false);
                }

                await Sql.CommitAsync(connection, _batch, ExecuteAsync, cancel).ConfigureAwait(false);
            }

            // Each result is waited for: an error of the order stands in the last.
            private async Task ReadAsync(Task<DbDataReader> asked, CancellationToken cancel)
            {
                DbDataReader reader = await asked.ConfigureAwait(false);
                await using (reader.ConfigureAwait(false))
                {
                    await reader.ReadAsync(cancel).ConfigureAwait(false);
                    Answered(reader);
                    while (await reader.NextResultAsync(cancel).ConfigureAwait(false))
                    {
                        // The next one.
                    }
                }
            }

            private void Read(DbDataReader reader)
            {
                using (reader)
                {
                    reader.Read();
                    Answered(reader);
                    while (reader.NextResult())
                    {
                        // The next one.
                    }
                }
            }

            private void Answered(DbDataReader row)
            {
                string?[] values = new string?[row.FieldCount - 1];
                for (int column = 0; column < values.Length; column++)
                {
                    values[column] = row.IsDBNull(column) ? null : row.Text(column);
                }

                exchange.Answered(values, LifeOf(row, values.Length));
            }
        }
    }
}
