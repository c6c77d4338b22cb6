using System.CommandLine;
using Ccr.Services.Hosting;
using Ccr.Transport;

namespace Ccr.Node;

/// <summary><c>up</c>: runs one node in the foreground until Ctrl-C or SIGTERM.</summary>
internal static class UpCommand
{
    /// <summary>With this option the node takes the settings and arguments of the three services.</summary>
    public const string Config = "--config";

    /// <summary>What its messages begin with.</summary>
    public static string Name => Banner.Commands().Up is "ccr-node" and var own ? own : "ccr up";

    public static Command Create()
    {
        Option<string> node = new("--node")
        {
            Description = "the node's name, 1 to 24 characters of a-z, 0-9 and '-'; it stays with the data",
            HelpName = "NAME",
            Required = true,
        };
        Option<string> data = new("--data")
        {
            Description = "the node's directory: log, sockets, and the files it serves; created if missing",
            HelpName = "DIR",
            Required = true,
        };
        Option<string[]> listen = new("--listen")
        {
            Description = "the address on which the manager listens for peers; default: the previous port, or a "
                + "loopback port from 7400 to 7499. Other interfaces need certificates "
                + $"({Banner.Commands().Ctl} node init); the Location Server and the file Server then use the next two "
                + "ports. osi:ADDRESS:PORT listens for the OSI stack; repeat the option for both kinds",
            HelpName = "ADDRESS:PORT",
        };
        Option<string?> host = new("--host")
        {
            Description = "the name or address under which other nodes reach this machine, if not the one of --listen",
            HelpName = "HOST",
        };
        Option<ushort> port = AnnouncedPortOption();
        Option<string[]> peers = new("--peer")
        {
            Description = "an initial peer; nodes discover each other's peers; NAME=osi:HOST:PORT uses the OSI "
                + "stack; may be repeated",
            HelpName = "NAME=HOST:PORT",
        };
        Option<string[]> access = new("--access")
        {
            Description = "other users of the node's sockets: group=GROUP lets its members begin and inspect "
                + "transactions, serve=USERS and resolve=USERS grant more (NAME or @GROUP, with commas); may be "
                + "repeated",
            HelpName = "NAME=VALUE",
        };
        Option<string?> http = new("--http")
        {
            Description = "serves the console, /metrics, /healthz and /readyz there, for example on 127.0.0.1:7480",
            HelpName = "ADDRESS:PORT",
        };
        Option<string[]> cluster = ClusterOption(), risks = RisksOption();
        Option<bool> check = new("--check-config") { Description = "only validates and prints the settings in force" };
        Option<string?> config = new(Config)
        {
            Description = "instead of all other options: the node.json of the three services",
            HelpName = "FILE",
        };
        Command up = new("up", "Runs one node in the foreground until Ctrl-C or SIGTERM.")
        {
            node, data, listen, host, port, peers, access, cluster, risks, http, check, config,
        };
        up.SetAction((parsed, _) => ServiceProgram.ReportAsync(Name, () => NodeRun.RunAsync(new NodeOptions(
            parsed.GetRequiredValue(node),
            parsed.GetRequiredValue(data),
            parsed.GetValue(listen) is [_, ..] addresses ? string.Join(',', addresses) : null,
            parsed.GetValue(host),
            parsed.GetValue(peers) ?? [],
            AccessOf(parsed.GetValue(access) ?? []),
            parsed.GetValue(http),
            parsed.GetValue(check), parsed.GetValue(cluster) ?? [], parsed.GetValue(port),
            string.Join(',', parsed.GetValue(risks) ?? [])))));
        return up;
    }

    private static Option<ushort> AnnouncedPortOption() => new("--announced-port")
    {
        Description = "the port under which other nodes reach that of --listen, behind a port mapping; the next two "
            + "ports must be mapped likewise",
        HelpName = "PORT",
    };

    private static Option<string[]> ClusterOption() => new("--cluster")
    {
        Description = "keeps the log and the members in etcd: its URLs, with the cluster's name as the path",
        HelpName = "URL",
    };

    private static Option<string[]> RisksOption() => new("--accepted-risks")
    {
        Description = "the setting Ccr:AcceptedRisks, such as etcd-without-tls; may be repeated",
        HelpName = "ENTRY",
    };

    private static AccessOptions AccessOf(string[] settings)
    {
        AccessOptions access = new();
        foreach (string setting in settings)
        {
            string[] parts = setting.Split('=', 2);
            access.Set(parts[0], parts.Length == 2 ? parts[1] : throw new ArgumentException(
                $"'{setting}' is not a valid access setting: write NAME=VALUE, for example group=ccr."));
        }

        return access;
    }
}

/// <summary>What <c>up</c> was asked for.</summary>
internal sealed record NodeOptions(
    string Node, string Data, string? Listen, string? Host, IReadOnlyList<string> Peers, AccessOptions Access,
    string? Http, bool CheckConfig, string[] Cluster, int AnnouncedPort, string AcceptedRisks);
