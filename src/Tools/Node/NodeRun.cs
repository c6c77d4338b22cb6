using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Clustering;
using Ccr.Common.Utilities;
using Ccr.LocationServer;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Files;
using Ccr.Services.Files;
using Ccr.Services.Hosting;
using Ccr.Services.Location;
using Ccr.Services.Manager;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Node;

/// <summary>One node in one process: its three services on one generic host.</summary>
internal static class NodeRun
{
    private static readonly string[] Services = ["manager", "location", "files"];

    /// <summary>In the order in which they start.</summary>
    public static ServicePart[] Parts => [LocationPart.Create(), FilesPart.Create(), ManagerPart.Create()];

    public static async Task RunAsync(NodeOptions options)
    {
        ServiceProgram.RequireSystem();
        _ = NodeName.Parse(options.Node); // before anything is made under a name that is none
        NodeLayout layout = new(TypedPath.Expand(options.Data, "--data", Warnings));
        options = options with
        {
            Host = options.Host is { } typed ? TypedAddress.Host(typed, "--host", Warnings) : null,
        };
        if (string.Join(", ", ServiceSettings.SourcesAtHand()) is [_, ..] unread)
        {
            Warn($"Not read: {unread}. Start with --config FILE to use variables and settings files.");
        }

        ListenAddress.CheckMapping(options.Listen, options.AnnouncedPort);
        if (options.CheckConfig)
        {
            SettingsReport.Print(Build(options, layout, options.Listen ?? ListenAddress.Choose(layout, out _)), Parts);
            return;
        }

        layout.Prepare();
        List<IDisposable> claims = [];
        try
        {
            claims.AddRange(Services.Select(layout.Claim));
            string? note = null;
            string listen = options.Listen ?? ListenAddress.Choose(layout, out note);
            if (note is not null)
            {
                Warn(note);
            }

            IHost host = Build(options, layout, listen);
            await ServiceProgram.RunHostAsync(host, services => Banner.PrintAsync(services, options, layout))
                .ConfigureAwait(false);
            await Console.Out.WriteLineAsync($"Node {options.Node} has stopped.").ConfigureAwait(false);
        }
        finally
        {
            claims.ForEach(claim => claim.Dispose());
        }
    }

    private static DelegateLogger Warnings => new(Warn);

    private static void Warn(string warning) => Console.Error.WriteLine($"{UpCommand.Name}: {Printable.Of(warning)}");

    /// <summary>
    /// The manager starts last and so stops first: it lets the actions under way end while its Servers still answer.
    /// </summary>
    private static IHost Build(NodeOptions options, NodeLayout layout, string listen)
    {
        HostApplicationBuilder builder = ServiceProgram.NewBuilder(LogLevel.Warning);
        TypedAddress.CheckClusterValue(string.Join(',', options.Cluster), Warnings);
        builder.Configuration["Ccr:AcceptedRisks"] = options.AcceptedRisks;
        ClusterOptions? cluster = options.Cluster is [] ? null
            : new ClusterOptions { Etcd = options.Cluster }.Check().RequireTls(options.AcceptedRisks);
        builder.Services.AddCluster(cluster).AddCcrLocationServer(location =>
        {
            location.Node = options.Node;
            location.Data = layout.Root;
            location.Access = options.Access;
            location.Host = options.Host;
            location.UseCluster(cluster);
            (location.Listen, location.AnnouncedPort) = ListenAddress.Beside(listen, options.AnnouncedPort, above: 1);
        });
        builder.Services.AddCcrFiles(files =>
        {
            files.Node = options.Node;
            files.Data = layout.Root;
            files.Access = options.Access;
            files.Host = options.Host;
            (files.Listen, files.AnnouncedPort) = ListenAddress.Beside(listen, options.AnnouncedPort, above: 2);
        });

        // A first trial in a container needs no volume, as long as nothing outside that container takes part.
        bool isContained = cluster is null
            && ContainerStorage.WhereVanishing(layout.LogDirectory) == ContainerStorage.OwnLayer
            && listen.Split(',').Concat(options.Peers.Select(peer => PeerArgument.Parse(peer).Item2))
                .All(ListenAddress.IsLoopback);
        builder.Services.Configure<DatabasesOptions>(databases => databases.WhyOnlyLocal =
            isContained ? VanishingLog.TextOfNode(layout.LogDirectory, ContainerStorage.OwnLayer) : null);
        ManagerPart.Add(builder.Services, options.Http, manager =>
        {
            manager.IsContained = isContained;
            manager.Node = options.Node;
            manager.Data = layout.Root;
            manager.Access = options.Access;
            manager.Listen = listen;
            manager.AnnouncedPort = options.AnnouncedPort;
            manager.Host = options.Host;
            foreach (string peer in options.Peers)
            {
                (string node, string address) = PeerArgument.Parse(peer);
                manager.Peers[node] = TypedAddress.Peer(address, $"--peer {node}", Warnings);
            }
        });
        return builder.Build();
    }
}
