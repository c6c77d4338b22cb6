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
    private readonly Uri[] _repeatable;

    /// <summary>The addresses count until this instance is disposed of.</summary>
    /// <param name="serviceOf">Finds the service of AddService for an address.</param>
    /// <param name="repeatable">The addresses of AllowRepeatedRequests. A port of -1 stands for all ports.</param>
    public KnownAddresses(Func<Uri, string?> serviceOf, IEnumerable<Uri> repeatable)
    {
        (_serviceOf, _repeatable) = (serviceOf, [.. repeatable]);
        lock (Change)
        {
            s_live = [.. s_live, this];
        }
    }

    /// <summary>The name of the service at an address, or null.</summary>
    public static string? ServiceAt(Uri address) =>
        s_live.Select(one => one._serviceOf(address)).FirstOrDefault(name => name is not null);

    /// <summary>True if a retry may repeat the requests to an address.</summary>
    public static bool IsRepeatable(Uri address) => s_live.SelectMany(one => one._repeatable).Any(host =>
        string.Equals(host.IdnHost, address.IdnHost, StringComparison.OrdinalIgnoreCase)
        && (host.Port < 0 || host.Port == address.Port)
        && $"{address.AbsolutePath}/".StartsWith($"{host.AbsolutePath.TrimEnd('/')}/", StringComparison.Ordinal));

    public ValueTask DisposeAsync()
    {
        lock (Change)
        {
            s_live = Array.FindAll(s_live, one => one != this);
        }

        return ValueTask.CompletedTask;
    }
}
