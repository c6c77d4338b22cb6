using System.Diagnostics.CodeAnalysis;
using Ccr.Messaging;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>Runs a handler's class in a new service scope. The class need not be registered.</summary>
internal static class ScopedHandler
{
    public const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    public static async Task HandleAsync<[DynamicallyAccessedMembers(Constructors)] THandler>(
        CcrRuntime ccr, OutboxMessage message, CancellationToken cancel)
        where THandler : class, IMessageHandler
    {
        AsyncServiceScope scope = ccr.Setup.Container!.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            if (scope.ServiceProvider.GetService<THandler>() is { } registered)
            {
                await registered.HandleAsync(message, cancel).ConfigureAwait(false);
                return;
            }

            THandler handler = ActivatorUtilities.CreateInstance<THandler>(scope.ServiceProvider);
            try
            {
                await handler.HandleAsync(message, cancel).ConfigureAwait(false);
            }
            finally
            {
                if (handler is IAsyncDisposable disposable)
                {
                    await disposable.DisposeAsync().ConfigureAwait(false);
                }
                else
                {
                    (handler as IDisposable)?.Dispose();
                }
            }
        }
    }
}
