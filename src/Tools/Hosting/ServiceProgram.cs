using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Ccr.Client;
using Ccr.Os;
using Ccr.Protocol;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.WindowsServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;

namespace Ccr.Services.Hosting;

/// <summary>What the programs of the three services have in common.</summary>
internal static class ServiceProgram
{
    /// <summary>It ran and was stopped.</summary>
    public const int ExitStopped = 0;

    /// <summary>It failed by what can pass: a full disk, an address that is taken or not there yet.</summary>
    public const int ExitFailed = 1;

    /// <summary>It cannot run as it was asked to: somebody has to correct something first.</summary>
    public const int ExitMisconfigured = 2;

    private static string? Version =>
        typeof(ServiceProgram).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion;

    /// <summary>Configures services by file, environment and arguments, and runs them until told to stop.</summary>
    /// <param name="program">The program's name.</param>
    /// <param name="args">Its arguments; those that name no section are for the last service.</param>
    /// <param name="parts">Its services: they start in this order, and stop in the other.</param>
    /// <returns>The exit code.</returns>
    public static Task<int> RunAsync(string program, string[] args, params ServicePart[] parts)
    {
        return Platform.IsWindows && WindowsServiceHelpers.IsWindowsService()
            ? Task.FromResult(WindowsService.Run(program, ServeAndReportAsync))
            : ReportAsync(program, () => ServeAsync(program, args, parts, null, CancellationToken.None));

        Task<int> ServeAndReportAsync(ILoggerProvider events, CancellationToken stop) =>
            ExitCodeAsync(program, () => ServeAsync(program, args, parts, events, stop));
    }

    /// <summary>A host that logs to standard error and tells systemd; it has no configuration yet.</summary>
    public static HostApplicationBuilder NewBuilder(LogLevel least)
    {
        HostApplicationBuilder builder = new(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Logging.SetMinimumLevel(least);
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        builder.Logging.AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.Critical);
        builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging"));
        builder.Services.AddSingleton<ConsoleFormatter>(
            new LineFormatter(TimeProvider.System, LineFormatter.IsForJournal()));
        builder.Logging.AddConsole(console =>
        {
            console.FormatterName = LineFormatter.FormatterName;
            console.LogToStandardErrorThreshold = LogLevel.Trace;
        });
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromSeconds(10));
        builder.Services.AddHostedService<SystemdNotifier>();
        builder.Services.AddHostedService<SystemdWatchdog>();
        return builder;
    }

    /// <summary>Starts a host, and waits until Ctrl-C, SIGTERM or the service itself stops it.</summary>
    /// <param name="host">The host.</param>
    /// <param name="started">Called when all of it runs.</param>
    /// <exception cref="InvalidOperationException">It did not start; the reason is the inner exception.</exception>
    public static async Task RunHostAsync(IHost host, Func<IServiceProvider, Task>? started = null)
    {
        using (host)
        {
            IHostApplicationLifetime lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
            try
            {
                await host.StartAsync().ConfigureAwait(false);
                if (started is not null)
                {
                    await started(host.Services).ConfigureAwait(false);
                }
            }
            catch (OperationCanceledException) when (lifetime.ApplicationStopping.IsCancellationRequested)
            {
                // A stop during the start is an ordinary stop.
            }
            catch
            {
                // Disposal alone stops no service, and the host would log the cancelled watchdog as a crash.
                await host.StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                throw;
            }

            await host.WaitForShutdownAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Runs a program; what goes wrong becomes one sentence on standard error and an exit code.</summary>
    public static async Task<int> ReportAsync(string program, Func<Task> run)
    {
        ConsoleText.UseUnicode();
        return await ExitCodeAsync(program, run).ConfigureAwait(false);
    }

    /// <exception cref="PlatformNotSupportedException">No node can run on this system.</exception>
    internal static void RequireSystem() =>
        Platform.RequireLinuxOrWindows("A node", "run it in a Linux container, or embed Ccr in the application");

    private static async Task ServeAsync(
        string program, string[] args, ServicePart[] parts, ILoggerProvider? events, CancellationToken stop)
    {
        ServicePart last = parts[^1];
        ServiceArguments arguments = ServiceArguments.Read(args, last.Section);
        if (arguments.Help || arguments.Version)
        {
            await Console.Out.WriteLineAsync(
                arguments.Help ? Usage(program, last.Section, last.Options) : Version, CancellationToken.None)
                .ConfigureAwait(false);
            return;
        }

        RequireSystem();
        HostApplicationBuilder builder = NewBuilder(LogLevel.Information);
        if (events is not null)
        {
            builder.Logging.ClearProviders().AddProvider(events);
        }

        List<string> warnings = ServiceConfiguration.Load(builder.Configuration, arguments, parts);
        NodeLayout layout = new(builder.Configuration["Data"] is { Length: > 0 } data
            ? data
            : throw new ArgumentException("The node has no data directory: name one with --data DIRECTORY."));
        if (arguments.CheckConfig)
        {
            SettingsReport.Print(Build(builder, program, parts, warnings), parts);
            return;
        }

        layout.Prepare();
        List<IDisposable> claims = [];
        try
        {
            claims.AddRange(parts.Select(part => layout.Claim(part.Name)));
            IHost host = Build(builder, program, parts, warnings);
            using CancellationTokenRegistration told = stop.Register(
                host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication);
            await RunHostAsync(host).ConfigureAwait(false);
        }
        finally
        {
            claims.ForEach(claim => claim.Dispose());
        }
    }

    private static IHost Build(
        HostApplicationBuilder builder, string program, ServicePart[] parts, List<string> warnings)
    {
        foreach (ServicePart part in parts)
        {
            part.Add(builder.Services, new ServiceSettings(builder.Configuration, part.Section));
        }

        if (InputWatch.IsAskedFor)
        {
            builder.Services.AddHostedService<InputWatch>();
        }

        IHost host = builder.Build();
        ILogger logger = host.Services.GetRequiredService<ILoggerFactory>().CreateLogger(program);
        warnings.ForEach(warning => ServiceLog.SettingIgnored(logger, warning));
        return host;
    }

    private static async Task<int> ExitCodeAsync(string program, Func<Task> run)
    {
        try
        {
            await run().ConfigureAwait(false);
            return Environment.ExitCode;
        }
        catch (Exception failure)
        {
            await Console.Error.WriteLineAsync($"{program}: {Sentence(failure)}").ConfigureAwait(false);
            return Failures.CanPass(failure) ? ExitFailed : ExitMisconfigured;
        }
    }

    private static string Sentence(Exception failure) =>
        Printable.Of(failure is OptionsValidationException wrong ? wrong.Failures.First() : failure.Message);

    private static string Usage(
        string program, string section, [DynamicallyAccessedMembers(ServiceSettings.Settings)] Type options) => $"""
        {program} --node NAME --data DIR [SETTINGS]

        One service of a node, until Ctrl-C or SIGTERM. Settings come from appsettings.json in the working folder,
        then from --config FILE, then from the environment (CCR_NODE, CCR_{section.ToUpperInvariant()}__LISTEN), then
        from the arguments; later ones win. In a file, Node, Data and Host stand at the top and the others in the
        section {section}:

          {string.Join("\n  ", ServiceSettings.NamesOf(options))}

        Times are milliseconds, or have a unit (5s, 2min); sizes are bytes, or have one (256MB).

          --check-config            validates and prints the settings in force, and starts nothing
          --http ADDRESS:PORT       the manager's console, /metrics, /healthz and /readyz (Http in a file)

        --cluster URL, or the section Cluster, keeps the log and the list of members in etcd.
        Other users of the node's sockets are named in the section Access, the same for all its services:

          --access:group GROUP      may connect, look and begin; without it nobody else may
          --access:serve USERS      may run Servers and make databases known
          --access:resolve USERS    may decide by hand
          --access:look USERS, --access:begin USERS   instead of the whole group

        Exit codes: 0 stopped; 1 failed, and trying again can help, as with a full disk; 2 somebody has to correct
        something first: the last line says what.
        """;
}
