using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Branches.Sharing;

namespace Ccr.Resources.Xa;

/// <summary>
/// The SQL savepoint of RunInSavepointAsync in one branch. Unlike an <see cref="XaTransaction"/>, it covers all
/// connections that share the session. Its statements are never cancelled, because that would fail the branch.
/// </summary>
internal sealed class BranchSavepoint(XaConnection connection) : IBranchSavepoint
{
    private readonly string _name = connection.NewPart();
    private XaTransaction? _enclosing;
    private SettingMarks.Mark? _mark;

    private XaStatements Statements => connection.Statements;

    /// <summary>False if a transaction of BeginTransaction has only its begin or only its end in the work.</summary>
    private bool IsNested => Statements.Savepoints.Innermost == _enclosing;

    public async Task<IBranchSavepoint> SaveAsync(Savepoint savepoint)
    {
        connection.RequireSavepoints("RunInSavepointAsync");
        Statements.Savepoints.Unit = savepoint.Unit;
        await ExecuteAsync("SAVEPOINT", () =>
        {
            _enclosing = Statements.Savepoints.Innermost;
            _mark = Statements.TransactionalSettings?.Begin(owner: null);
            Statements.Undone.Save(_name, Statements.Count);
        }).ConfigureAwait(false);
        return this;
    }

    /// <summary>
    /// Releases the savepoint, unless a transaction of BeginTransaction overlaps it. Such a transaction has already
    /// released this savepoint, or would lose its own savepoint with it.
    /// </summary>
    public Task ReleaseAsync() => !IsNested ? Task.CompletedTask : ExecuteAsync("RELEASE SAVEPOINT", () =>
    {
        Statements.Undone.Release(_name);
        Statements.TransactionalSettings?.Release(_mark!);
    });

    public async Task RollBackAsync()
    {
        if (!IsNested)
        {
            throw new InvalidOperationException(
                "A transaction of BeginTransaction overlaps the work. Begin and end it either inside or outside.");
        }

        await ExecuteAsync("ROLLBACK TO SAVEPOINT", () =>
        {
            Statements.Undone.RollBack(_name, Statements.Count);
            Statements.TransactionalSettings?.RollBack(_mark!);
        }).ConfigureAwait(false);
        await ReleaseAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Runs a savepoint statement on behalf of the connection that has an open transaction. Any other connection would
    /// wait for that transaction.
    /// </summary>
    private async Task ExecuteAsync(string verb, Action beforeExecute)
    {
        using DbCommand command = connection.CreateDriverCommand();
        string? text = command.CommandText = connection.Savepoint(verb, _name);
        await Statements.RunAsync(
            this,
            (_, cancel) =>
            {
                beforeExecute();
                return text is null ? Task.FromResult(0) : DriverSpans.StartOwn(
                    command, cancel, (own, stop) => connection.ExecuteSavepointAsync(own, blocks: false, stop));
            },
            Statements.Savepoints.Innermost?.Owner ?? connection, by: null, CancellationToken.None)
            .ConfigureAwait(false);
    }
}
