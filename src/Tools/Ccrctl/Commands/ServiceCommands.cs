using System.CommandLine;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Ccrctl.SystemServices;
using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Os;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl service install, remove and status.</summary>
internal sealed class ServiceCommands(CommandContext context)
{
    private const string None = "No service of Ccr is installed.";
    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly Option<string?> _node = Valued("--node", "NAME", "the name of a new node");
    private readonly Option<string?> _config = Valued("--config", "FILE", "the node's settings, which are copied");
    private readonly Option<string?> _programs = Valued("--programs", "DIR", "their directory; default: that of "
        + "ccrctl");
    private readonly Option<string?> _root =
        Valued("--root", "DIR", "Linux: install into the system image in this directory, and start nothing");

    private readonly Option<bool> _noStart = new("--no-start") { Description = "start at boot, but not now" };

    public Command Create()
    {
        Command install = new("install", "Install a node as a service, and start it now and at boot")
        {
            _node, _config, _programs, _noStart, _root,
        };
        Command remove = new("remove", "Stop and remove the services; settings and data are kept") { _root };
        Command status = new("status", "Show whether the services are running; the exit code is 0 if all "
            + "are") { _root };
        install.SetAction(InstallAsync);
        remove.SetAction(RemoveAsync);
        status.SetAction(async (parse, cancellation) =>
            await PrintAsync(parse, ServicesOf(parse, changes: false), cancellation) is [_, ..] states
                && states.All(one => one.State == ServiceState.Running) ? ExitCodes.Done : ExitCodes.Unreachable);
        return new Command("service", "Manage this machine's node as a systemd or Windows service")
        {
            install, remove, status,
        };
    }

    private static Option<string?> Valued(string name, string value, string description) =>
        new(name) { HelpName = value, Description = description };

    private static CommandFailedException Wrong(string sentence) => new(ExitCodes.Usage, sentence);

    /// <summary>That a process runs says little: the node has started when its manager answers.</summary>
    private static async Task StartAsync(INodeServices services, NodeSettings settings, CancellationToken cancellation)
    {
        try
        {
            await services.StartAsync(cancellation);
            bool answers = false;
            await Poll.UntilAsync(
                async () => (answers = await AnswersAsync(new NodeLayout(settings.Data), cancellation))
                    || (await services.StatesAsync(cancellation)).Any(one => one.State == ServiceState.Stopped),
                StartLimit, Pause, TimeProvider.System, cancellation);
            if (!answers)
            {
                throw new IOException("Its manager does not answer.");
            }
        }
        catch (IOException failure)
        {
            throw new CommandFailedException(
                ExitCodes.Unreachable,
                $"{settings.Node} is installed, but has not started. {failure.Message}\nTo see why, run: "
                + services.Messages, failure);
        }
    }

    private static async Task<bool> AnswersAsync(NodeLayout node, CancellationToken cancellation)
    {
        try
        {
            await using OperatorClient manager = await OperatorClient.ConnectAsync(node, cancellation);
            return (await manager.StatusAsync(cancellation)).Servers.Any(server => server.Connected);
        }
        catch (CommandFailedException notYet) when (notYet.ExitCode == ExitCodes.Unreachable)
        {
            return false;
        }
    }

    private async Task<int> InstallAsync(ParseResult parse, CancellationToken cancellation)
    {
        INodeServices services = ServicesOf(parse, changes: true);
        NodeSettings settings = SettingsOf(parse, services);
        string programs = PathOf(parse, _programs) ?? NodeFiles.WholePath(AppContext.BaseDirectory);
        await services.InstallAsync(settings, programs, cancellation);
        if (!parse.GetValue(_noStart) && parse.GetValue(_root) is null)
        {
            await StartAsync(services, settings, cancellation);
        }

        await PrintAsync(parse, services, cancellation);
        context.Terminal.Remark($"The node: {CommandLine.InvokedAs} --data {ShellWord.Quoted(settings.Data)} status");
        return ExitCodes.Done;
    }

    private async Task<int> RemoveAsync(ParseResult parse, CancellationToken cancellation)
    {
        INodeServices services = ServicesOf(parse, changes: true);
        if (await services.StatesAsync(cancellation) is not [])
        {
            await services.RemoveAsync(cancellation);
            context.Terminal.Remark(
                $"{services.SettingsFile} and the node's directory are kept: other nodes may need a decision in its "
                + "log.");
        }

        await PrintAsync(parse, services, cancellation);
        return ExitCodes.Done;
    }

    private INodeServices ServicesOf(ParseResult parse, bool changes)
    {
        string? root = PathOf(parse, _root);
        INodeServices services = Platform.IsLinux ? new SystemdServices(root ?? "/", new SystemTool())
            : root is not null ? throw Wrong("--root is supported only on Linux: remove it.")
            : Platform.IsWindows ? new WindowsServices(new SystemTool())
            : throw Wrong("Services are supported only on Linux and Windows.");
        return !changes || root is not null || Environment.IsPrivilegedProcess
            ? services
            : throw new CommandFailedException(ExitCodes.Refused, "This user may not change services: run it "
                + (Platform.IsWindows ? "in a console opened with 'Run as administrator'." : "with sudo."));
    }

    /// <summary>The file that is named, else the installed one, else a new one.</summary>
    private NodeSettings SettingsOf(ParseResult parse, INodeServices services)
    {
        string? node = parse.GetValue(_node), data = PathOf(parse, context.Data);
        string? file = PathOf(parse, _config) ?? (File.Exists(services.SettingsFile) ? services.SettingsFile : null);
        if (file is null)
        {
            return NodeName.TryParse(node ?? "", out NodeName name)
                ? NodeSettings.New(name.Value, data ?? services.DataOf(name.Value))
                : throw Wrong("Name the node with --node (1 to 24 of a-z, 0-9 and -), or its settings with --config.");
        }

        NodeSettings stated = NodeSettings.Read(file);
        return (node ?? stated.Node) == stated.Node && Path.GetRelativePath(data ?? stated.Data, stated.Data) == "."
            ? stated
            : throw Wrong(
                $"'{file}' is for the node {stated.Node} in '{stated.Data}': change it, or omit --node and --data.");
    }

    private static string? PathOf(ParseResult parse, Option<string?> option) => parse.GetValue(option) switch
    {
        null => null,
        string typed when string.IsNullOrWhiteSpace(typed) => throw Wrong($"{option.Name} is empty: name a path."),
        string typed => NodeFiles.WholePath(typed),
    };

    private async Task<IReadOnlyList<ServiceState>> PrintAsync(
        ParseResult parse, INodeServices services, CancellationToken cancellation)
    {
        IReadOnlyList<ServiceState> states = await services.StatesAsync(cancellation);
        if (context.WantsJson(parse))
        {
            context.Terminal.Json(JsonForms.Array(states, one => new JsonObject
            {
                ["service"] = one.Name,
                ["state"] = one.State,
                ["startsWithMachine"] = one.StartsWithMachine,
            }));
            return states;
        }

        context.Terminal.Table(
            ["service", "state", "starts"],
            states.Select(one => new[] { one.Name, one.State, one.StartsWithMachine ? "with the machine" : "by hand" }),
            None);
        if (states.Count > 0)
        {
            context.Terminal.Remark($"Settings: {services.SettingsFile}");
            context.Terminal.Remark($"Messages: {services.Messages}");
        }

        return states;
    }
}
