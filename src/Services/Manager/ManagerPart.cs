using Ccr.CcrManager;
using Ccr.Resources.Databases;
using Ccr.Services.Hosting;
using Microsoft.Extensions.Configuration;
using MySqlConnector;
using Npgsql;

namespace Ccr.Services.Manager;

/// <summary>What ccr-manager runs; ccr-node does so too.</summary>
internal static class ManagerPart
{
    public static ServicePart Create() => new("manager", typeof(CcrManagerOptions), (services, settings) =>
        services.AddCcrDatabases(databases =>
        {
            databases.Drivers["postgresql"] = NpgsqlFactory.Instance;
            databases.Drivers["mysql"] = MySqlConnectorFactory.Instance;
        }).AddCcrManager(options =>
        {
            options.ExitOnFailure = true;
            settings.Bind(section => section.Bind(options));
            options.Node = settings.Node;
            options.Data = settings.Data;
            options.Host = settings.Host;
            options.Access = settings.Access;
        }));
}
