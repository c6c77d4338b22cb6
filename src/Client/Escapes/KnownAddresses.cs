namespace Ccr.Client;

/// <summary>
/// What the set-up of a runtime says about HTTP addresses. <see cref="OutsideRequests"/> sees the requests of the whole
/// process, so it asks the instances of all runtimes that have started.
/// </summary>
internal sealed class KnownAddresses : IAsyncDisposable
{
    private static readonly Lock Change = new();
    private static volatile KnownAddresses[] s_live = [];

    private readonly Func<Uri, string?> _serviceOf;

    /// <summary>The addresses count until this instance is disposed of.</summary>
    /// <param name="serviceOf">Finds the service of AddService for an address.</param>
    public KnownAddresses(Func<Uri, string?> serviceOf)
    {
        _serviceOf = serviceOf;
        lock (Change)
        {
            s_live = [.. s_live, this];
        }
    }

    /// <summary>The name of the service at an address, or null.</summary>
    public static string? ServiceAt(Uri address) =>
        s_live.Select(one => one._serviceOf(address)).FirstOrDefault(name => name is not null);

    public ValueTask DisposeAsync()
    {
        lock (Change)
        {
            s_live = Array.FindAll(s_live, one => one != this);
        }

        return ValueTask.CompletedTask;
    }
}
