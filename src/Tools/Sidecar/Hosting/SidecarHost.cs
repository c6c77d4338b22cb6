using System.Reflection;
using Ccr.Services.Hosting;
using Ccr.Sidecar.Messages;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Sidecar;

/// <summary>The sidecar as an application with AddCcr.</summary>
internal static class SidecarHost
{
    public const string Name = "ccr-sidecar";

    private const string UsualFile = "appsettings.json";

    private const string Help = $"""
        {Name} [--config FILE] [--SECTION:KEY=VALUE]...
        {RunCommand.Usage}

        Gives a program in any language transactions over PostgreSQL databases and HTTP services. Settings come from
        {UsualFile}, then from FILE, then from the environment (Ccr__Application), then from the arguments.

          Ccr:Application                the application's name; required
          Ccr:Databases:NAME:Connection  a connection string or URL of PostgreSQL
          Ccr:Services:NAME              the address of a service that the program calls
          Ccr:ServeAs                    the program's name as a service
          Sidecar:Control                the control socket; by default $CCR_SOCKET, or ccr.sock
          Sidecar:PostgreSql             the loopback port for drivers; 5433
          Sidecar:Calls                  the loopback port for calls; 3500
          Sidecar:Listen                 where callers reach the service, such as http://*:8080
          Sidecar:Program                the program's own address, such as http://127.0.0.1:8000
          Sidecar:Messages               the name in Ccr:Databases that keeps messages, and has the function ccr.send
          Sidecar:Health                 an address for /live, /ready, /health and /metrics
          Sidecar:Replicas:NAME          a standby: its Primary in Ccr:Databases, and its Connection, such as Host=b

        With the variable OTEL_EXPORTER_OTLP_ENDPOINT, it sends its spans to that collector.

        Exit codes: 0 stopped; 1 failed, and trying again can help; 2 a setting has to be corrected.
        """;

    public static async Task RunAsync(string[] args)
    {
        if (args is ["--help" or "-h" or "--version"])
        {
            Console.WriteLine(args[0] != "--version" ? Help : typeof(SidecarHost).Assembly
                .GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion);
            return;
        }

        HostApplicationBuilder builder = ServiceProgram.NewBuilder(LogLevel.Information);
        builder.Logging.AddFilter("Npgsql", LogLevel.Warning).AddFilter("System", LogLevel.Warning);

        // These would log each failed probe and each failed request. Ccr logs why it is not healthy.
        builder.Logging.AddFilter("Microsoft.Extensions.Diagnostics.HealthChecks", LogLevel.Critical)
            .AddFilter("Yarp", LogLevel.Error);

        // At lower levels, Kestrel logs the text of a malformed request, which may have a token.
        builder.Services.PostConfigure<LoggerFilterOptions>(filters => filters.Rules.Add(
            new(null, "Microsoft.AspNetCore", LogLevel.Warning, null)));

        // With this logger, ASP.NET Core would begin a span for each request. Nobody exports it, so it would be a hole.
        builder.Logging.AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);
        AddSettings(builder.Configuration, args);
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = SidecarLimits.Stop * 1.5);
        SidecarOptions options = SidecarOptions.Read(builder.Configuration);
        builder.Services.AddSingleton(options).AddSingleton<OpenAttempts>();
        builder.Services.AddHostedService<SidecarService>(); // it starts before Ccr, and stops after it
        builder.Services.AddCcr(ccr => ccr.UseScopeOptions(new()
        {
            TimeoutAdvice = "Raise timeoutMs, or do less work in the transaction.",
            HasApplicationCode = false,
        }));
        MessageSetup.Add(builder.Services, builder.Configuration, options);
        builder.Services.AddHttpForwarder();
        using IDisposable? spans =
            SpanExport.HasCollector ? SpanExport.Start(builder.Configuration["Ccr:Application"]) : null;
        await ServiceProgram.RunHostAsync(builder.Build());
    }

    private static void AddSettings(ConfigurationManager settings, string[] args)
    {
        Dictionary<string, string?> given = new(StringComparer.OrdinalIgnoreCase);
        for (int at = 0; at < args.Length; at++)
        {
            string[] parts = args[at].Split('=', 2);
            if (parts[0] is not ['-', '-', .. string key] || (key != "config" && !key.Contains(':')))
            {
                throw new ArgumentException($"The argument '{parts[0]}' is not valid. See {Name} --help.");
            }

            given[key] = parts is [_, string value] ? value
                : ++at < args.Length ? args[at]
                : throw new ArgumentException($"{parts[0]} needs a value.");
        }

        string?[] files = [File.Exists(UsualFile) ? UsualFile : null, given.GetValueOrDefault("config")];
        foreach (string file in files.OfType<string>())
        {
            ServiceConfiguration.AddFile(settings, Path.GetFullPath(file));
        }

        settings.AddEnvironmentVariables().AddInMemoryCollection(given);
    }
}
