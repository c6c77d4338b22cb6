using System.Runtime.CompilerServices;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>The servers and the database that a connection string names.</summary>
/// <param name="Hosts">Each one is a host, a host with its port, or the path of a Unix socket.</param>
/// <param name="Port">The port of the hosts that have none.</param>
/// <param name="Database">The database's name on its server.</param>
internal sealed record DatabasePlace(string[] Hosts, int? Port, string? Database)
{
    private static readonly ConditionalWeakTable<XaDatabase, DatabasePlace> Known = [];

    public bool IsOfNpgsql { get; private init; }

    public static DatabasePlace Of(XaDatabase database) => Known.GetValue(
        database,
        static one => Of(DriverSettings.Of(one.Source)) with
        {
            IsOfNpgsql = one.Engine.Product == UsualDriver.Npgsql.Product || one.Source is Npgsql.NpgsqlDataSource,
        });

    public static DatabasePlace Of(DriverSettings settings) => new(
        $"{settings.ValueOf("Host")}".Split(',', StringSplitOptions.TrimEntries), settings.Number("Port"),
        (settings.ValueOf("Database") ?? settings.ValueOf("Username")) as string);

    public bool HasServer(string? host, int port) =>
        Hosts.Any(one => (one == host && (Port == port || host.StartsWith('/'))) || one == $"{host}:{port}");
}
