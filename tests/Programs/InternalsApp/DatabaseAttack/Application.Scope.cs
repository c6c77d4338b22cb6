using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;
using Npgsql;

namespace Ccr.InternalsApp.DatabaseAttack;

/// <summary>The same work as a user of TransactionScope writes it, in managed and in assisted mode.</summary>
internal sealed partial class Application
{
    private readonly List<string> _stock = [];
    private CcrTransactions? _assisted;

    internal async Task ScopeAsync(int row, CloseAnswer answer)
    {
        Script script = _scripts[row] = new Script("worked");
        string told;
        await using CcrTransactions ccr = new(
            _client, _databases, new CcrTransactionsOptions { Answer = answer });
        try
        {
            using (TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled))
            {
                foreach (XaDatabase database in _databases)
                {
                    await using XaConnection connection = await ccr.OpenAsync(database.Name);
                    await ExecuteAsync(connection, Number($"UPDATE t SET v = v + 1 WHERE id = {row}"));
                }

                await script.AtAsync("worked");
                scope.Complete();
            }

            told = "committed";
        }
        catch (TransactionAbortedException failed)
        {
            told = $"rolledback {failed.InnerException?.Message ?? failed.Message}";
        }

        Words.Say($"told {row} {told}");
    }

    /// <summary>
    /// Connections that know nothing of Ccr, which are enlisted, prepared and committed one after the other. Between
    /// them stand the steps.
    /// </summary>
    internal async Task AssistedAsync(int row, string step)
    {
        Script script = _scripts[row] = new Script(step);
        await ProveAsync();
        string told = await ToldAsync(async () =>
        {
            using (TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled))
            {
                _assisted ??= new CcrTransactions(_client, _databases);
                _assisted.Assist([.. _databases.Select(d => d.Name)]);
                Stop(script, "enlisted", "decided");
                await UpdateAsync(_stock[0], row);
                Stop(script, "prepare1-answered", "commit1-answered");
                await UpdateAsync(_stock[1], row);
                Stop(script, "prepared", "committed");
                await script.AtAsync("worked");
                scope.Complete();
            }

            return null;
        });
        await script.AtAsync("done-sent");
        Words.Say($"told {row} {told}");
    }

    private async Task<CcrOutcome?> MoveInScopeAsync(string[] work)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        _assisted!.Assist([.. _databases.Select(d => d.Name)]);
        for (int i = 0; i < work.Length; i++)
        {
            await using NpgsqlConnection connection = new(_stock[i]);
            await connection.OpenAsync();
            await ExecuteAsync(connection, work[i]);
        }

        scope.Complete();
        return null;
    }

    private static void Stop(Script script, string first, string second) => Transaction.Current!.EnlistVolatile(
        new Stop(() => script.AtAsync(first), () => script.AtAsync(second)), EnlistmentOptions.None);

    private static async Task UpdateAsync(string connectionString, int row)
    {
        await using NpgsqlConnection connection = new(connectionString);
        await connection.OpenAsync();
        await ExecuteAsync(connection, Number($"UPDATE t SET v = v + 1 WHERE id = {row}"));
    }
}

/// <summary>A participant that only waits.</summary>
internal sealed class Stop(Func<ValueTask> onPrepare, Func<ValueTask> onCommit) : IEnlistmentNotification
{
    public void Prepare(PreparingEnlistment preparingEnlistment)
    {
        onPrepare().AsTask().GetAwaiter().GetResult();
        preparingEnlistment.Prepared();
    }

    public void Commit(Enlistment enlistment)
    {
        onCommit().AsTask().GetAwaiter().GetResult();
        enlistment.Done();
    }

    public void Rollback(Enlistment enlistment) => enlistment.Done();

    public void InDoubt(Enlistment enlistment) => enlistment.Done();
}
