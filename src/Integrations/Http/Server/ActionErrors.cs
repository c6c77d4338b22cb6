using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.Filters;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http;

/// <summary>Sees an exception of an action or a filter of MVC. Another filter can handle it in the endpoint.</summary>
internal sealed class ActionErrors : IActionFilter, IExceptionFilter, IOrderedFilter
{
    /// <summary>The innermost filter.</summary>
    public int Order => int.MaxValue;

    public static void AddTo(IServiceCollection services) =>
        services.Configure<MvcOptions>(static mvc => mvc.Filters.Add(new ActionErrors()));

    public void OnActionExecuting(ActionExecutingContext context)
    {
    }

    public void OnActionExecuted(ActionExecutedContext context) => Note(context, context.Exception);

    public void OnException(ExceptionContext context) => Note(context, context.Exception);

    private static void Note(FilterContext context, Exception? error) =>
        (context.HttpContext.Features.Get<IEndpointFeature>() as JoinedEndpoint)?.Error ??= error;
}
