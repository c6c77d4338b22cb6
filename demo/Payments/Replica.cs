namespace Ccr.Demo.Payments;

/// <summary>A process of the <see cref="Shop"/>, which can be killed and started again.</summary>
/// <param name="settings">Its arguments.</param>
/// <param name="log">The file for its output.</param>
internal sealed class Replica(string[] settings, string log) : IDisposable
{
    private ServiceProcess? _process;

    /// <summary>Null while it does not run.</summary>
    public Uri? Address { get; private set; }

    /// <summary>The last lines of its output.</summary>
    public string Output => string.Join('\n', File.ReadLines(log).TakeLast(40));

    public async Task StartAsync(CancellationToken cancellation)
    {
        File.Delete(log);
        _process = ServiceProcess.Start(
            ["dotnet", typeof(Shop).Assembly.Location, "shop", "--urls=http://127.0.0.1:0", .. settings], null, log);
        await Until.TrueAsync(
            () => Task.FromResult((Address = ReadAddress()) is not null), () => $"a shop starts.\n{Output}",
            Campaign.Limit, cancellation);
    }

    /// <exception cref="InvalidOperationException">The process has ended by itself.</exception>
    public void CheckRunning()
    {
        if (_process is { HasExited: true })
        {
            throw new InvalidOperationException($"A shop has ended by itself.\n{Output}");
        }
    }

    /// <summary>kill -9.</summary>
    public void Kill()
    {
        _process?.Dispose();
        (_process, Address) = (null, null);
    }

    public void Dispose() => Kill();

    private Uri? ReadAddress()
    {
        CheckRunning();
        string? line = File.ReadLines(log).FirstOrDefault(one => one.StartsWith(Shop.Ready, StringComparison.Ordinal));
        return line is null ? null : new Uri(line[Shop.Ready.Length..]);
    }
}
