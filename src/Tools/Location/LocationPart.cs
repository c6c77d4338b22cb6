using Ccr.Clustering;
using Ccr.LocationServer;
using Ccr.Services.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Services.Location;

/// <summary>What ccr-location runs; ccr-node does so too.</summary>
internal static class LocationPart
{
    public static ServicePart Create() => new("location", typeof(LocationOptions), (services, settings) =>
        services.AddCcrLocationServer(options =>
        {
            settings.Bind(section => section.Bind(options));
            options.Node = settings.Node;
            options.Data = settings.Data;
            options.Host = settings.Host;
            options.Access = settings.Access;
            options.UseCluster(ClusterOptions.Read(settings.Cluster)?.Check().RequireTls(settings.AcceptedRisks));
        }))
    {
        Describe = (services, report) =>
        {
            LocationOptions options = services.GetRequiredService<LocationOptions>();
            SettingsReport.Require(options.Complaint());
            SettingsReport.CheckListening(options.Listen, options.Data, options.Host);
            report.AddCommon(options.Node, options.Data, options.Host, options.Access);
            report.AddSection("Location", options);
        },
    };
}
