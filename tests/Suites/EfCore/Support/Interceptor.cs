using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Ccr.EfCore.Tests;

/// <summary>A connection interceptor made of callbacks, each of which gets the context's tenant.</summary>
internal sealed class Interceptor : DbConnectionInterceptor
{
    public Func<string, DbConnection>? Creating { get; init; }

    public Action<string, DbConnection>? Created { get; init; }

    public Action<string, DbConnection>? Opening { get; init; }

    public Func<string, string>? SqlWhenOpened { get; init; }

    public override InterceptionResult<DbConnection> ConnectionCreating(
        ConnectionCreatingEventData eventData, InterceptionResult<DbConnection> result) =>
        Creating is null || result.HasResult
            ? result
            : InterceptionResult<DbConnection>.SuppressWithResult(Creating(TenantOf(eventData)));

    public override DbConnection ConnectionCreated(ConnectionCreatedEventData eventData, DbConnection result)
    {
        Created?.Invoke(TenantOf(eventData), result);
        return result;
    }

    public override ValueTask<InterceptionResult> ConnectionOpeningAsync(
        DbConnection connection, ConnectionEventData eventData, InterceptionResult result,
        CancellationToken cancellationToken = default)
    {
        Opening?.Invoke(TenantOf(eventData), connection);
        return new(result);
    }

    public override Task ConnectionOpenedAsync(
        DbConnection connection, ConnectionEndEventData eventData, CancellationToken cancellationToken = default) =>
        SqlWhenOpened is null ? Task.CompletedTask : connection.ExecuteAsync(SqlWhenOpened(TenantOf(eventData)));

    private static string TenantOf(DbContextEventData data) => ((SalesContext)data.Context!).Tenant;
}
