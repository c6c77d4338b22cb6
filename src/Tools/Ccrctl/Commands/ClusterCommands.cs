using System.CommandLine;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ccr.AtomicActionLog;
using Ccr.AtomicActions.Contract;
using Ccr.Ccrctl.Store;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Clustering;
using Ccr.Common.Utilities;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl cluster. It talks to etcd, so it needs no running node.</summary>
internal sealed class ClusterCommands(CommandContext context)
{
    private const int FileBytesMax = 1 << 20;

    private readonly Option<string[]> _urls = new("--cluster")
    {
        Description = "etcd's URLs, with the cluster's name as the path; default: the cluster of the node",
        HelpName = "URL",
        Recursive = true,
    };

    private readonly Option<string?> _config = new("--config")
    {
        Description = "a node.json with the section Cluster",
        HelpName = "FILE",
        Recursive = true,
    };

    public Command Create()
    {
        Argument<string> node = new("NODE") { Description = "the name of a node, or of a replica's slot" };
        Confirmation confirmation = new();
        Command accept = new("accept", "Use a node's log although etcd was restored (asks twice)") { node };
        Command remove = new("remove", "Delete a node that will not return, with its log (asks twice)") { node };
        Command join = new("join", "Move the log of a stopped node from its directory into a cluster");
        Command leave = new("leave", "Move the log of a stopped node from its cluster into its directory");
        Command show = new("cluster", "Show the members of a cluster on etcd, and the takeovers")
        {
            _urls, _config, join, leave, accept, remove,
        };
        confirmation.AddTo(accept);
        confirmation.AddTo(remove);
        string NameIn(ParseResult parse) => NodeName.Parse(parse.GetRequiredValue(node)).Value;
        SetAction(show, Show);
        SetAction(join, (parse, cluster) => Move(parse, cluster, joins: true));
        SetAction(leave, (parse, cluster) => Move(parse, cluster, joins: false));
        accept.SetAction((parse, cancel) =>
            RunAsync(parse, cluster => AcceptAsync(parse, cluster, NameIn(parse), confirmation, cancel)));
        SetAction(remove, (parse, cluster) => Remove(parse, cluster, NameIn(parse), confirmation));
        return show;
    }

    private void SetAction(Command command, Action<ParseResult, ClusterConnection> run) =>
        command.SetAction(parse => RunAsync(parse, cluster =>
        {
            run(parse, cluster);
            return Task.CompletedTask;
        }));

    private async Task<int> RunAsync(ParseResult parse, Func<ClusterConnection, Task> run)
    {
        try
        {
            using ClusterConnection cluster = new(OptionsOf(parse), NullLogger.Instance);
            await run(cluster);
            return ExitCodes.Done;
        }
        catch (Exception e) when (
            e is ArgumentException or FormatException or JsonException || e.InnerException is FormatException)
        {
            throw new CommandFailedException(ExitCodes.Usage, e.Message, e);
        }
        catch (Exception e) when (e is EtcdException or LogFailedException)
        {
            bool isDown = e is EtcdException { Error: < EtcdError.OverQuota };
            throw new CommandFailedException(isDown ? ExitCodes.Unreachable : ExitCodes.Refused, e.Message, e);
        }
    }

    private ClusterOptions OptionsOf(ParseResult parse)
    {
        string urls = string.Join(',', parse.GetValue(_urls) ?? []);
        IConfiguration settings = SettingsOf(parse);
        IConfigurationSection section = settings.GetSection(ClusterOptions.Section);
        section.Value = urls.Length > 0 ? urls : section.Value;
        TypedAddress.CheckClusterValue(
            section.Value,
            new DelegateLogger(line => parse.InvocationConfiguration.Error.WriteLine($"ccrctl: warning: {line}")));
        return ClusterOptions.Read(section) is { Etcd.Count: > 0 } named ? named.Check()
            : MemberFile.Read(NodeOf(parse))?.Cluster
                ?? throw new ArgumentException("The node is in no cluster. Name one with --cluster or --config.");
    }

    /// <summary>As the services read them: the file, and then the variables.</summary>
    private IConfiguration SettingsOf(ParseResult parse)
    {
        string text = "{}";
        if (parse.GetValue(_config) is { } path)
        {
            string named = $"The file '{path}'";
            byte[] file = LimitedInput.ReadFile(TypedPath.Expand(path), FileBytesMax)
                ?? throw new ArgumentException(LimitedInput.TooLarge(named, FileBytesMax));
            text = UserInput.TextOf(file, named);
        }

        using MemoryStream json = new(Encoding.UTF8.GetBytes(text));
        IConfiguration read = new ConfigurationBuilder().AddJsonStream(json).Build();
        return new ConfigurationBuilder().AddConfiguration(read).AddEnvironmentVariables("CCR_").Build();
    }

    private NodeLayout NodeOf(ParseResult parse) =>
        parse.GetValue(context.Data) is null && SettingsOf(parse)["Data"] is [_, ..] data
            ? new NodeLayout(TypedPath.Expand(data))
            : context.Node(parse);

    private void Show(ParseResult parse, ClusterConnection cluster)
    {
        ClusterView view = ClusterView.Read(cluster);
        Terminal terminal = context.Terminal;
        if (!context.WantsJson(parse))
        {
            string none = $"The cluster {cluster.Options.Name} has no members.";
            terminal.Table(MemberView.Columns, view.Members.Select(one => one.Cells), none);
            terminal.Output.WriteLine();
            terminal.Table(TakeoverView.Columns, view.Takeovers.Select(one => one.Cells), "No takeovers.");
            cluster.Alarms.ToList().ForEach(alarm => terminal.Remark($"etcd reports: {alarm}"));
            return;
        }

        terminal.Json(new JsonObject
        {
            ["name"] = cluster.Options.Name,
            ["members"] = JsonForms.Array(view.Members, one => new JsonObject
            {
                ["node"] = one.Node,
                ["log"] = one.Record.Log,
                ["epoch"] = one.Record.Epoch,
                ["state"] = one.State,
                ["runBy"] = one.Holder,
                ["address"] = one.Address,
                ["servers"] = JsonForms.Array(one.Servers, server => server),
            }),
            ["takeovers"] = JsonForms.Array(view.Takeovers, one => new JsonObject
            {
                ["timeUs"] = one.Record.Time.ToUnixTimeMilliseconds() * 1000,
                ["node"] = one.Node,
                ["epoch"] = one.Record.Epoch,
                ["takenBy"] = one.Record.Holder,
                ["reason"] = one.Reason,
            }),
            ["alarms"] = JsonForms.Array(cluster.Alarms, alarm => alarm),
        });
    }

    private void Move(ParseResult parse, ClusterConnection cluster, bool joins)
    {
        NodeLayout layout = NodeOf(parse);
        string? member = MemberFile.Read(layout)?.Node;
        string node = !joins ? member ?? throw new IOException($"The node in {layout.Root} is in no cluster.")
            : LogInspector.HasBegun(layout.LogDirectory) ? LogInspector.Verify(layout.LogDirectory).Node.Value
            : throw new IOException(member is null
                ? $"{layout.Root} has no log. A new node joins when it starts with --cluster."
                : $"The log of {member} is already in a cluster.");
        ClusterMember self = new(node, layout);
        self.Databases.LoadDrivers();
        LogMove move = new(new ClusterStore(cluster, self));
        int live = joins ? move.Join() : move.Leave();
        Done(parse, node, joins
            ? $"The log of {node} is in the cluster {cluster.Options.Name}, with {live} live records. Start the node "
                + "with the cluster's settings."
            : $"The log of {node} is in {layout.LogDirectory}, with {live} live records. Start the node without the "
                + "cluster's settings.");
    }

    private async Task AcceptAsync(
        ParseResult parse, ClusterConnection cluster, string node, Confirmation confirmation, CancellationToken cancel)
    {
        ClusterAdmin.Require(cluster, node);
        await ShowPlanAsync(parse, cluster, node, cancel);
        string risk = $"Branches of transactions that {node} committed after the snapshot will be rolled back.";
        confirmation.Require(parse, context.Terminal, risk, node, "accept");
        Done(parse, node, $"The log of {node} is {(ClusterAdmin.Accept(cluster, node) ? "accepted" : "no old copy")}.");
    }

    /// <summary>It goes with the question, so the output stays one line.</summary>
    private async Task ShowPlanAsync(
        ParseResult parse, ClusterConnection cluster, string node, CancellationToken cancel)
    {
        bool hasNode = $"{parse.GetValue(context.Data)}{SettingsOf(parse)["Data"]}".Length > 0;
        ClusterReader reader = new(cluster.Options, hasNode ? NodeOf(parse) : null);
        StoreRequest request = new(context.Terminal, "", null) { Cluster = reader, Slot = node };
        await using StoreOrphans databases = new(request, null);
        await databases.ConnectAsync(null, cancel);
        PlannedAction[] plan = await RecoveryPlan.OfAsync(reader.Slots(node), databases, cancel);
        foreach (string line in plan.Select(one => $"{one.Decision} {one.Action}: {one.Reason}.")
            .Concat(RecoveryPlan.NotesOf(databases)))
        {
            context.Terminal.Error.WriteLine(line);
        }
    }

    private void Remove(ParseResult parse, ClusterConnection cluster, string node, Confirmation confirmation)
    {
        string content;
        try
        {
            content = $"has {ClusterAdmin.Unfinished(cluster, ClusterAdmin.Require(cluster, node))} unfinished "
                + "transactions";
        }
        catch (InvalidDataException)
        {
            content = "is damaged";
        }

        string risk = $"The log of {node} {content}. Without it, prepared branches stay in doubt.";
        confirmation.Require(parse, context.Terminal, risk, node, "remove");
        ClusterAdmin.Remove(cluster, node);
        Done(parse, node, $"{node} is removed from the cluster.");
    }

    private void Done(ParseResult parse, string node, string text)
    {
        if (context.WantsJson(parse))
        {
            context.Terminal.Json(new JsonObject { ["node"] = node, ["text"] = text });
        }
        else
        {
            context.Terminal.Line(text);
        }
    }
}
