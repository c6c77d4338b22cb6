using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.Filters;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http;

/// <summary>Sees the exception of a controller's action. A filter of MVC can handle it inside the endpoint.</summary>
internal sealed class ActionErrors : IActionFilter, IOrderedFilter
{
    /// <summary>The innermost filter.</summary>
    public int Order => int.MaxValue;

    public static void AddTo(IServiceCollection services) =>
        services.Configure<MvcOptions>(static mvc => mvc.Filters.Add(new ActionErrors()));

    public void OnActionExecuting(ActionExecutingContext context)
    {
    }

    public void OnActionExecuted(ActionExecutedContext context)
    {
        if (context.Exception is { } error)
        {
            (context.HttpContext.Features.Get<IEndpointFeature>() as JoinedEndpoint)?.Error ??= error;
        }
    }
}
