using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests;

/// <summary>
/// Says when all middleware knows that a request was aborted, which is some time after its connection has closed. It
/// registers first, and a token calls its first registration last.
/// </summary>
internal sealed class AbortWatch : IStartupFilter
{
    private readonly TaskCompletionSource _aborted = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Aborted => _aborted.Task;

    public void AddTo(IServiceCollection services) =>
        services.Insert(0, ServiceDescriptor.Singleton<IStartupFilter>(this));

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(
        async (http, rest) =>
        {
            using CancellationTokenRegistration watching = http.RequestAborted.Register(() => _aborted.TrySetResult());
            await rest(http);
        }));
}
