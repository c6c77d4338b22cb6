using System.Data.Common;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The result of querying a database for the store. The facts are null if the database does not exist or does not
/// respond.
/// </summary>
internal sealed record StoreAnswer(
    string Database, StoreFacts? Facts, bool IsMissing = false, string Error = "", bool IsUnreadable = false);

/// <summary>Queries a program's databases to find which have its store, or could have it (ADR 0021).</summary>
internal sealed class StoreSurvey(DatabasesOptions options, string application)
{
    private readonly DatabaseDrivers _drivers = options.Catalog.Drivers;
    private readonly string _session = DatabaseDrivers.SessionNameOf(StoreSql.SessionName, options.SessionTag);

    /// <summary>A connection with recovery's settings. The caller disposes of it.</summary>
    public Task<DbConnection> ConnectAsync(string name, CancellationToken cancel) =>
        _drivers.ConnectAsync(DefinitionOf(name), _session, null, cancel);

    /// <summary>
    /// Queries one database. If <paramref name="creates"/> is true, it first creates the store's tables there.
    /// </summary>
    public async Task<StoreAnswer> AskAsync(string name, bool creates, CancellationToken cancel)
    {
        DatabaseKind kind = options.Kinds.Find(options.Databases[name].Kind)!;
        try
        {
            return new StoreAnswer(name, await _drivers.UseAsync(DefinitionOf(name), _session, LookAsync, cancel)
                .ConfigureAwait(false));
        }
        catch (StoreDeniedException e)
        {
            StoreFacts facts =
                new(HasTables: false, IsEmpty: false, SlotUse.None, new(StoreObjectionKind.Denied, e.Message));
            return new StoreAnswer(name, facts, IsUnreadable: e.HasTables);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            string why = e is OperationCanceledException ? "No answer came in time" : e.Message;
            return new StoreAnswer(name, null, kind.Store!.IsMissing(e), why);
        }

        async Task<StoreFacts> LookAsync(DatabaseKind _, DbConnection connection, CancellationToken deadline)
        {
            await kind.Dialect.SetUpOwnSessionAsync(connection, deadline).ConfigureAwait(false);
            await kind.Dialect.RequirePrimaryAsync(connection, deadline).ConfigureAwait(false);
            if (creates)
            {
                await kind.Store!.CreateAsync(connection, deadline).ConfigureAwait(false);
            }

            return await kind.Store!.LookAsync(connection, SlotNames.SharedNameOf(application), deadline)
                .ConfigureAwait(false);
        }
    }

    private DatabaseDefinition DefinitionOf(string name) => options.Catalog.Configured.First(one => one.Name == name);
}
