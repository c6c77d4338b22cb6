using Ccr.CcrManager;
using Ccr.LocationServer;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Ccr.Clustering;

/// <summary>Puts the services of a node into a cluster. Without options, nothing changes.</summary>
internal static class ClusterHosting
{
    /// <summary>Lookups and takeovers wait on threads of the pool, which must not delay the heartbeat.</summary>
    private const int WaitingThreads = 4;

    public static IServiceCollection AddCluster(this IServiceCollection services, ClusterOptions? options)
    {
        if (options is null)
        {
            return services;
        }

        // A manager can wait for etcd, whose reply needs the thread that watches the sockets.
        Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", null);
        ThreadPool.GetMinThreads(out int workers, out int completions);
        ThreadPool.SetMinThreads(workers + WaitingThreads, completions);
        ClusterNode? node = null;
        services.AddOptions<CcrManagerOptions>().Configure<IOptions<DatabasesOptions>>(
            (manager, databases) => manager.Runner = () => node = new ClusterNode(options, databases.Value));
        Array.ForEach(SectionsOf(() => node?.Store?.Cluster), section => services.AddSingleton(section));
        return services.AddSingleton(options);
    }

    public static void UseCluster(this LocationOptions location, ClusterOptions? options) =>
        location.Cluster = options is null ? null : ClusterPlaces.Factory(options);

    /// <summary>The tables of members and takeovers in the console.</summary>
    public static IConsoleSection[] SectionsOf(Func<ClusterConnection?> cluster) =>
    [
        new Section("Cluster members", cluster, view => new(
            MemberView.Columns, [.. view.Members.Select(one => new ConsoleRow(one.Level, one.Cells))])),
        new Section("Takeovers", cluster, view => new(
            TakeoverView.Columns, [.. view.Takeovers.Select(one => new ConsoleRow(HealthLevel.Ok, one.Cells))])),
    ];

    /// <summary>The settings in force, without the password.</summary>
    public static void Describe(this ClusterOptions options, Action<string, object?> add)
    {
        add("Cluster:Etcd", string.Join(',', options.Etcd));
        add("Cluster:Name", options.Name);
        add("Cluster:CaFile", options.CaFile);
        add("Cluster:CertificateFile", options.CertificateFile);
        add("Cluster:KeyFile", options.KeyFile);
        add("Cluster:User", options.User);
        add("Cluster:Password", options.Password is null ? null : "(hidden)");
        add("Cluster:LeaseMs", options.LeaseMs);
        add("Cluster:TakeoverPorts", options.TakeoverPorts);
    }

    private sealed record Section(string Title, Func<ClusterConnection?> Cluster, Func<ClusterView, ConsoleTable> Table)
        : IConsoleSection
    {
        private Task<ConsoleTable>? _reading;

        /// <summary>One read at a time: it holds a thread while etcd is silent.</summary>
        public Task<ConsoleTable> ReadAsync(CancellationToken cancellation) =>
            _reading = _reading is { IsCompleted: false } running ? running
                : Cluster() is { } cluster ? Task.Run(() => Table(ClusterView.Read(cluster)), cancellation)
                : throw new IOException("The manager is starting.");
    }
}
