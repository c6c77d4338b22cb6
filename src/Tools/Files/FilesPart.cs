using Ccr.Resources.Files;
using Ccr.Services.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Services.Files;

/// <summary>What ccr-files runs; ccr-node does so too.</summary>
internal static class FilesPart
{
    public static ServicePart Create() => new("files", typeof(FileServerOptions), (services, settings) =>
        services.AddCcrFiles(options =>
        {
            settings.Bind(section => section.Bind(options));
            options.Node = settings.Node;
            options.Data = settings.Data;
            options.Host = settings.Host;
            options.Access = settings.Access;
        }))
    {
        Describe = (services, report) =>
        {
            FileServerOptions options = services.GetRequiredService<FileServerOptions>();
            SettingsReport.Require(options.Complaint() ?? options.DirectoryComplaint());
            SettingsReport.CheckListening(options.Listen, options.Data, options.Host);
            report.AddCommon(options.Node, options.Data, options.Host, options.Access);
            report.AddSection("Files", options);
        },
    };
}
