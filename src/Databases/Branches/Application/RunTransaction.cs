using System.Data;
using System.Data.Common;
using Ccr.Client.Ambient;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Application;

/// <summary>
/// The DbTransaction of a DbContext in RunAsync. It stands for the whole branch, so it sends nothing, and blocks no
/// other connection. Only the savepoint of a save holds the session.
/// </summary>
/// <param name="connect">Returns the context's connection, which EF Core creates when it is first needed.</param>
/// <param name="run">The RunAsync.</param>
internal sealed class RunTransaction(Func<DbConnection> connect, RunMembers run) : DbTransaction
{
    /// <summary>The name of the savepoint that EF Core sets around a save.</summary>
    public const string SaveName = "__EFSavePoint";

    private readonly List<Savepoint> _savepoints = [];

    /// <summary>True once the program has called Commit. The real commit is that of RunAsync.</summary>
    public bool IsCommitted { get; private set; }

    /// <summary>True once the program has called Rollback. RunAsync must not commit then.</summary>
    public bool IsRolledBack { get; private set; }

    public override IsolationLevel IsolationLevel => Branch.Branch.Level;

    public override bool SupportsSavepoints => IsManaged(connect()) && Branch.HasSavepoints;

    protected override DbConnection? DbConnection => run.IsOpen ? connect() : null;

    private XaConnection Branch => (DbConnection as JoiningConnection)?.BranchForWork() ?? DbConnection as XaConnection
        ?? throw new InvalidOperationException("This transaction belongs to a RunAsync that is not running here.");

    /// <summary>True for a connection that joins Ccr's transactions.</summary>
    public static bool IsManaged(DbConnection connection) =>
        connection is XaConnection or JoiningConnection { IsUnmanaged: false };

    public override void Commit() => IsCommitted = true;

    public override void Rollback() => IsRolledBack = true;

    public override void Save(string savepointName) => Blocking.Run(SaveAsync(savepointName, blocks: true, default));

    public override Task SaveAsync(string savepointName, CancellationToken cancellationToken = default) =>
        SaveAsync(savepointName, blocks: false, cancellationToken);

    public override void Rollback(string savepointName)
    {
        Savepoint savepoint = Unwind(savepointName, keepsIt: true);
        savepoint.Part.Rollback(savepoint.SqlName);
    }

    public override Task RollbackAsync(string savepointName, CancellationToken cancellationToken = default)
    {
        Savepoint savepoint = Unwind(savepointName, keepsIt: true);
        return savepoint.Part.RollbackAsync(savepoint.SqlName, CancellationToken.None);
    }

    public override void Release(string savepointName) => Unwind(savepointName, keepsIt: false).Part.Commit();

    /// <summary>It is not cancelled, because other connections may be waiting for the session.</summary>
    public override Task ReleaseAsync(string savepointName, CancellationToken cancellationToken = default) =>
        Unwind(savepointName, keepsIt: false).Part.CommitAsync(CancellationToken.None);

    /// <summary>True while a save holds the session.</summary>
    public bool IsSaving() => _savepoints is [.., { Name: SaveName }];

    private async Task SaveAsync(string name, bool blocks, CancellationToken cancellation)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        XaConnection branch = Branch;
        IStatementOwner owner = (IStatementOwner)connect();
        branch.RequireSavepoints("CreateSavepoint");
        XaTransaction part = name == SaveName
            ? XaTransaction.ForSave(branch, owner)
            : XaTransaction.ForSavepoint(branch, owner, name);
        await part.BeginAsync(blocks, cancellation).ConfigureAwait(false);
        _savepoints.Add(new(name, part.Name, new JoiningTransaction(owner.Connection, part, owner.Lasting)));
    }

    /// <summary>Finds the latest savepoint of a name, and forgets the later ones, as the server does.</summary>
    private Savepoint Unwind(string name, bool keepsIt)
    {
        int index = _savepoints.FindLastIndex(one => one.Name == name);
        if (index < 0)
        {
            throw new InvalidOperationException($"The context's transaction has no savepoint '{name}'.");
        }

        Savepoint found = _savepoints[index];
        int end = keepsIt ? index + 1 : index;
        _savepoints.RemoveRange(end, _savepoints.Count - end);
        return found;
    }

    private sealed record Savepoint(string Name, string SqlName, DbTransaction Part);
}
