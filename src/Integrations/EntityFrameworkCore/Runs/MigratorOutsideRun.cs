using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Ccr.EntityFrameworkCore.Runs;

/// <summary>
/// Hides the implicit transaction from Migrate, which runs outside RunAsync, and so needs a transaction of its own.
/// This class is a proxy, because later versions of EF Core add methods.
/// </summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
internal class MigratorOutsideRun : DispatchProxy
{
    private IMigrator _provider = null!;
    private ContextRuns _context = null!;

    public static IMigrator Around(IMigrator provider, ContextRuns context)
    {
        IMigrator proxy = Create<IMigrator, MigratorOutsideRun>();
        (((MigratorOutsideRun)proxy)._provider, ((MigratorOutsideRun)proxy)._context) = (provider, context);
        return proxy;
    }

    /// <inheritdoc/>
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        _context.IsMigrating = true;
        try
        {
            return targetMethod!.Invoke(_provider, BindingFlags.DoNotWrapExceptions, null, args, null);
        }
        finally
        {
            _context.IsMigrating = false;
        }
    }
}
