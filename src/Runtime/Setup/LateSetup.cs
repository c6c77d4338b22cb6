using System.Runtime.ExceptionServices;

namespace Ccr;

/// <summary>The calls of AddCcr that need the container. They run before the runtime is created.</summary>
internal sealed class LateSetup
{
    private readonly Lock _lock = new();
    private volatile Action<IServiceProvider>? _pending;
    private bool _isRunning;

    public bool IsPending => _pending is not null;

    public void Add(Action<IServiceProvider> configure) => _pending += configure;

    public void Run(IServiceProvider container)
    {
        lock (_lock)
        {
            if (_isRunning)
            {
                throw new InvalidOperationException(
                    "The callback of AddCcr resolves a service that needs Ccr, such as a DbContext with UseCcr. "
                    + "Resolve that service later.");
            }

            _isRunning = true;
            try
            {
                _pending?.Invoke(container);
                _pending = null;
            }
            catch (Exception e)
            {
                // A second run would add the same databases again, and hide the cause.
                _pending = _ => ExceptionDispatchInfo.Throw(e);
                throw;
            }
            finally
            {
                _isRunning = false;
            }
        }
    }
}
