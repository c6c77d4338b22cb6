using Ccr.Client.Settings;
using Ccr.Clustering;
using Ccr.Protocol.Names;

namespace Ccr;

/// <summary>Makes an application a member of a cluster on etcd.</summary>
public static class CcrClusterExtensions
{
    private const string Section = "Ccr:Cluster";

    /// <summary>
    /// Keeps the embedded manager's log in etcd. Any replica of the application finishes the transactions of a lost
    /// one. The settings come from the configuration section "Ccr:Cluster", and then from the arguments.
    /// </summary>
    /// <param name="builder">The builder of AddCcr.</param>
    /// <param name="etcd">The URLs of etcd's members, with commas between them. A path is the cluster's name.</param>
    /// <param name="configure">Sets certificates or the user, for example.</param>
    public static CcrBuilder UseCluster(
        this CcrBuilder builder, string? etcd = null, Action<ClusterOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Cluster = setup =>
        {
            ClusterOptions options = OptionsOf(setup, etcd, configure);
            ClusterStore? store = null;
            return new ClusterSetup(
                (application, directory) => store = new ClusterStore(
                    new ClusterConnection(options, setup.Logger),
                    new ClusterMember(SlotNames.SharedNameOf(application), directory.Layout)
                    {
                        IsReplica = true,
                        HasDirectory = directory.Exists,
                        Databases = setup.Recovery,
                    }).Start(),
                ClusterPlaces.Factory(options),
                ClusterHosting.SectionsOf(() => store?.Cluster));
        };
        return builder;
    }

    private static ClusterOptions OptionsOf(CcrSetup setup, string? etcd, Action<ClusterOptions>? configure)
    {
        try
        {
            ClusterOptions options = ClusterOptions.Read(setup.Configuration.GetSection(Section)) ?? new();
            TypedAddress.CheckClusterValue(etcd, setup.Logger);
            options.Etcd = etcd is null ? options.Etcd : [etcd];
            configure?.Invoke(options);
            return options.Check(Section).RequireTls(setup.Recovery.AcceptedRisks);
        }
        catch (ArgumentException e)
        {
            throw CcrSetup.Wrong(e.Message);
        }
    }
}
