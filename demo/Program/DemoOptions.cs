using System.Globalization;

namespace Ccr.Demo;

/// <summary>How the demo was asked for.</summary>
/// <param name="Json">End with one JSON object, print nothing else to the output.</param>
/// <param name="Keep">Leave the nodes' folders there.</param>
internal sealed record DemoOptions(bool Json, bool Keep)
{
    /// <summary>The transfers' nodes are linked by the OSI stack.</summary>
    public bool IsOsi { get; init; }

    /// <summary>The shop that loses its machines, not the transfers.</summary>
    public bool IsArtemis { get; init; }

    /// <summary>The replicas that are killed, paused and redeployed.</summary>
    public bool IsReplicas { get; init; }

    /// <summary>The cluster on etcd that loses a coordinator.</summary>
    public bool IsCluster { get; init; }

    /// <summary>Transfers until Ctrl-C, with a console.</summary>
    public bool IsConsole { get; init; }

    /// <summary>Only their first two kills.</summary>
    public bool IsShort { get; init; }

    /// <summary>How many machines it loses.</summary>
    public int Losses { get; init; } = 4;

    /// <summary>Null when the command line is wrong, or only help was asked for.</summary>
    public static DemoOptions? Read(string[] args, TextWriter error)
    {
        DemoOptions options = new(args.Contains("--json"), args.Contains("--keep"));
        switch (args.Where(a => a is not ("--json" or "--keep")).Select(a => a.ToLowerInvariant()).ToArray())
        {
            case []:
                return options;
            case ["--osi"]:
                return options with { IsOsi = true };
            case ["--cluster" or "cluster"]:
                return options with { IsCluster = true };
            case ["--console"] when !options.Json:
                return options with { IsConsole = true };
            case ["replicas"]:
                return options with { IsReplicas = true };
            case ["replicas", "--short"]:
                return options with { IsReplicas = true, IsShort = true };
            case ["artemis"]:
                return options with { IsArtemis = true };
            case ["artemis", "--losses", var count]
                when int.TryParse(count, CultureInfo.InvariantCulture, out int losses) && losses > 0:
                return options with { IsArtemis = true, Losses = losses };
        }

        error.WriteLine("./ccr demo [--osi | artemis [--losses N] | replicas [--short] | --cluster] [--json] [--keep]");
        error.WriteLine("  --osi    links the two nodes by RFC 1006, session, presentation and ACSE");
        error.WriteLine("  artemis  a shop of nginx, Python and PostgreSQL loses N machines (4), and no order");
        error.WriteLine("  replicas a shop and a service lose replicas, and no order; --short only kills two");
        error.WriteLine("  --cluster three nodes on etcd lose a coordinator with its disk, and no transfer");
        error.WriteLine("  --json   ends with one JSON object; progress goes to the error stream");
        error.WriteLine("  --keep   leaves the nodes' directories, with their logs and what their services printed");
        error.WriteLine("./ccr demo messages [--json]    orders arrive by RabbitMQ, and each takes effect once");
        error.WriteLine("./ccr demo payments             every charge gets its order or its refund");
        error.WriteLine("./ccr demo languages            a Node.js shop and a Python service lose no charge");
        error.WriteLine("./ccr demo --console [--keep]   runs transfers until Ctrl-C, and opens the web console");
        return null;
    }
}
