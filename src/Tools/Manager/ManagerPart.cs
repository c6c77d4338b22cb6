using System.Data.Common;
using System.Net;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Clustering;
using Ccr.Resources.Databases;
using Ccr.Services.Endpoints;
using Ccr.Services.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Ccr.Services.Manager;

/// <summary>What ccr-manager runs; ccr-node does so too.</summary>
internal static class ManagerPart
{
    public static ServicePart Create() => new("manager", typeof(CcrManagerOptions), (services, settings) =>
    {
        services.AddCluster(ClusterOptions.Read(settings.Cluster)?.Check().RequireTls(settings.AcceptedRisks));
        Add(services, settings.Http, options =>
        {
            settings.Bind(section => section.Bind(options));
            options.Node = settings.Node;
            options.Data = settings.Data;
            options.Host = settings.Host;
            options.Access = settings.Access;
        });
    })
    {
        Describe = Describe,
    };

    /// <summary>Adds a manager with its databases, and its HTTP port if there is an address for it.</summary>
    public static void Add(IServiceCollection services, string? http, Action<CcrManagerOptions> configure)
    {
        if (!string.IsNullOrWhiteSpace(http))
        {
            IPEndPoint address = HttpAddress.Parse(http);
            services.AddSingleton(provider => new NodeEndpoints(address, provider));
            services.AddHostedService(provider => provider.GetRequiredService<NodeEndpoints>());
        }
        else
        {
            services.AddHostedService<NoEndpoints>();
        }

        services.AddSingleton<LivenessCheck>(provider => cancellation =>
            NodeEndpoints.IsAliveAsync(provider.GetRequiredService<CcrManagerService>(), cancellation));
        services.AddCcrDatabases(databases => databases.LoadDrivers()).AddCcrManager(options =>
        {
            options.ExitOnFailure = true;
            configure(options);
            if (options.Data.Length > 0 && new NodeLayout(options.Data).Tls.IsShared)
            {
                options.Peers.Remove(options.Node); // the pods of a StatefulSet have the same arguments
            }
        });
    }

    private static void Describe(IServiceProvider services, SettingsReport report)
    {
        CcrManagerOptions options = services.GetRequiredService<IOptions<CcrManagerOptions>>().Value;
        DatabasesOptions databases = services.GetRequiredService<IOptions<DatabasesOptions>>().Value;
        report.AddCommon(options.Node, options.Data, options.Host, options.Access);
        SettingsReport.CheckListening(ListenAddresses.Parse(options.Listen).Primary, options.Data, options.Host);
        CheckStored(options, isInCluster: services.GetService<ClusterOptions>() is not null);
        report.Add("Http", services.GetService<NodeEndpoints>()?.Address);
        services.GetService<ClusterOptions>()?.Describe(report.Add);
        report.AddSection("Manager", options);
        foreach ((string name, PartnerOptions partner) in options.Partners)
        {
            report.AddSection($"Manager:Partners:{name}", partner);
            report.Add($"Manager:Partners:{name}:Servers", string.Join(", ", partner.Servers));
            report.Add($"Manager:Partners:{name}:Begins", string.Join(", ", partner.Begins));
        }

        report.AddSection(DatabasesOptions.Section, databases);
        foreach ((string name, DatabaseOptions database) in databases.Databases)
        {
            string key = $"{DatabasesOptions.Section}:Databases:{name}";
            SettingsReport.Require(database.Driver.Length > 0 || CanParse(database, databases) ? null
                : $"{key}:Connection is not a valid connection string for {database.Kind}.");
            report.Add($"{key}:Kind", database.Kind);
            report.Add($"{key}:Connection", "(hidden)"); // after a typo, any part of it can hold the password
            report.Add($"{key}:Driver", database.Driver);
            report.Add($"{key}:Path", database.Path);
        }
    }

    /// <summary>Checks what a start would reject in the data directory.</summary>
    private static void CheckStored(CcrManagerOptions options, bool isInCluster)
    {
        NodeLayout layout = new(options.Data);
        try
        {
            _ = DatabaseRegistry.Open(layout.DatabasesFile);
        }
        catch (IOException unusable)
        {
            SettingsReport.Require(unusable.Message);
        }

        string there = layout.LogDirectory;
        while (!Directory.Exists(there) && Path.GetDirectoryName(there) is { } above)
        {
            there = above;
        }

        if (!isInCluster && !options.AllowVolatileDirectory)
        {
            SettingsReport.Require(Os.Disk.WhyVolatile(there) is { } why
                ? $"The log directory '{layout.LogDirectory}' {why}. Name a directory on a disk."
                : null);
            SettingsReport.Require(!options.IsContained && ContainerStorage.WhereVanishing(there) is { } where
                ? VanishingLog.TextOfNode(layout.LogDirectory, where)
                : null);
        }
    }

    private static bool CanParse(DatabaseOptions database, DatabasesOptions all)
    {
        try
        {
            DbProviderFactory driver = all.Drivers[all.Kinds.Find(database.Kind)!.Name];
            DriverKeywords.Assign(driver.CreateConnectionStringBuilder()!, database.Connection, database.Kind);
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }
}
