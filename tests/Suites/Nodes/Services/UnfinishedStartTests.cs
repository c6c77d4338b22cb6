using System.Net;
using System.Net.Sockets;
using Ccr.Client;
using Ccr.Services.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Services.Tests;

/// <summary>A service's start fails, or the service is told to stop before it is ready.</summary>
[Needs("Linux")]
public sealed class UnfinishedStartTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-start-");

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("ccr-location", "--listen")]
    [InlineData("ccr-files", "--listen")]
    [InlineData("ccr-manager", "--listen")]
    [InlineData("ccr-node", "--http")]
    public async Task Under_the_watchdog_a_failed_start_logs_no_crash_and_leaves_no_socket(string name, string option)
    {
        using Socket systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        string notify = Path.Combine(_folder.FullName, "notify");
        systemd.Bind(new UnixDomainSocketEndPoint(notify));
        using TcpListener taken = new(IPAddress.Loopback, 0);
        taken.Start();
        NodeLayout layout = new(Path.Combine(_folder.FullName, "tokyo"));

        using TestProcess service = RunningProgram.Start(
            name, _folder.FullName, ["--node", "tokyo", "--data", layout.Root, option, $"{taken.LocalEndpoint}"],
            ("NOTIFY_SOCKET", notify), ("WATCHDOG_USEC", "60000000"));
        (int code, _, string error) = await service.WaitAsync();

        Assert.Equal(ServiceProgram.ExitFailed, code);
        Assert.Contains($"{taken.LocalEndpoint}", error.TrimEnd().Split('\n')[^1], StringComparison.Ordinal);
        Assert.DoesNotContain(" crit: ", error, StringComparison.Ordinal);
        Assert.DoesNotContain([layout.LocationSocket, layout.FilesSocket, layout.ManagerSocket], File.Exists);
        Assert.Equal(0, systemd.Available); // a supervisor may take any notification for readiness
    }

    [Fact]
    public async Task A_stop_during_the_start_is_no_failure_and_stops_what_has_started()
    {
        Part first = new();
        IHost host = HostOf(first, new Part { Start = new TaskCompletionSource().Task.WaitAsync });
        IHostApplicationLifetime lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
        Task running = ServiceProgram.RunHostAsync(host, _ => throw new InvalidOperationException("It is not up."));
        await Until.TrueAsync(() => first.IsRunning, "the first part runs");

        lifetime.StopApplication();

        await running.WaitAsync(Wait.Limit);
        Assert.False(first.IsRunning);
    }

    [Fact]
    public async Task A_cancellation_that_nobody_asked_for_is_a_failure()
    {
        Part first = new();
        IHost host = HostOf(first, new Part { Start = _ => throw new OperationCanceledException() });

        await Assert.ThrowsAsync<OperationCanceledException>(() => ServiceProgram.RunHostAsync(host));

        Assert.False(first.IsRunning);
    }

    [Fact]
    public async Task An_error_of_the_cleanup_does_not_hide_why_the_start_failed()
    {
        IHost host = HostOf(
            new Part { Stop = () => throw new IOException() }, new Part { Start = _ => throw new FormatException() });

        await Assert.ThrowsAsync<FormatException>(() => ServiceProgram.RunHostAsync(host));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static IHost HostOf(params Part[] parts)
    {
        HostApplicationBuilder builder = ServiceProgram.NewBuilder(LogLevel.None);
        Array.ForEach(parts, part => builder.Services.AddSingleton<IHostedService>(part));
        return builder.Build();
    }

    private sealed class Part : IHostedService
    {
        private volatile bool _isRunning;

        public Func<CancellationToken, Task> Start { get; init; } = _ => Task.CompletedTask;

        public Func<Task> Stop { get; init; } = () => Task.CompletedTask;

        public bool IsRunning => _isRunning;

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            await Start(cancellationToken);
            _isRunning = true;
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            _isRunning = false;
            return Stop();
        }
    }
}
