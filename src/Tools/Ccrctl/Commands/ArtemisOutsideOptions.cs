using System.CommandLine;
using Ccr.Artemis;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>What run and restart are told of what is around a group: backup, witness, doors, address, parts.</summary>
internal sealed class ArtemisOutsideOptions
{
    private readonly Option<string?> _backup = new("--backup")
    {
        Description = "a node that also stores each checkpoint ('artemis backup' there), and can resume the program",
        HelpName = "NODE",
    };

    private readonly Option<string?> _witness = new("--witness")
    {
        Description =
            "a third node that decides which one continues when primary and backup lose contact ('artemis "
            + "witness' there), or 'cluster' for the etcd of the nodes' cluster",
        HelpName = "NODE",
    };

    private readonly Option<string?> _aloneAfter = new("--alone-after")
    {
        Description = "ask the witness to continue alone when the backup delays a checkpoint this long; by default 2s",
        HelpName = "TIME",
    };

    private readonly Option<string[]> _doors = new("--door")
    {
        Description =
            "0.0.0.0:443=GROUP:8443 is inbound, GROUP:5432=HOST:5432 outbound; output is held until a checkpoint "
            + "covers it, and no other traffic leaves the group; may be repeated",
        HelpName = "LISTEN=TARGET",
    };

    private readonly Option<string?> _address = new("--address")
    {
        Description = "an IP address for the doors that moves with the program in a failover",
        HelpName = "ADDRESS",
    };

    private readonly Option<string?> _listen = new("--listen")
    {
        Description = "where other nodes may join; the group gets a private network, with this node at 198.18.0.1",
        HelpName = "ADDRESS:PORT",
    };

    private readonly Option<string?> _host = new("--host")
    {
        Description = "the name or address at which other nodes reach this machine, if not that of --listen",
        HelpName = "HOST",
    };

    private readonly Option<string[]> _ignored = new("--ignore")
    {
        Description =
            "a socket, or a file or directory outside --files, whose writes may be lost or repeated; may be given "
            + "several times",
        HelpName = "PATH",
    };

    /// <summary>Each node of 'up' may have either role.</summary>
    public void DescribeForUp()
    {
        _backup.Description = "the node that is the backup at first; give the same one on both nodes";
        _listen.Description = "the address that receives checkpoints while this node is the backup";
    }

    public void AddTo(Command command)
    {
        Option[] all = [_backup, _witness, _aloneAfter, _doors, _address, _listen, _host, _ignored];
        foreach (Option option in all)
        {
            command.Options.Add(option);
        }
    }

    /// <summary>The settings with what the command line says instead.</summary>
    public GroupSettings Over(GroupSettings settings, ParseResult parse, GroupFolder folder)
    {
        try
        {
            return settings with
            {
                Backup = NodeOf(parse, _backup) ?? settings.Backup,
                Witness = NodeOf(parse, _witness) ?? settings.Witness,
                AloneAfterMs = parse.GetValue(_aloneAfter) is { } time
                    ? ArtemisOptions.MillisecondsOf(time, parse)
                    : settings.AloneAfterMs,
                ListenHost = ArtemisOptions.HostOf(parse, _host) ?? settings.ListenHost,
                Doors = parse.GetValue(_doors) is { Length: > 0 } doors
                    ? [.. doors.SelectMany(one => one.Split(',', StringSplitOptions.RemoveEmptyEntries))
                        .Select(one => Door.Parse(one, folder.Name))]
                    : settings.Doors,
                Address = parse.GetValue(_address) is { } address
                    ? ServiceAddress.Parse(address).ToString()
                    : settings.Address,
                Listen = parse.GetValue(_listen) ?? settings.Listen,
                Ignored = ArtemisOptions.FoldersOf(parse, _ignored) is { Length: > 0 } paths ? paths : settings.Ignored,
            };
        }
        catch (FormatException wrong)
        {
            throw new CommandFailedException(ExitCodes.Usage, wrong.Message, wrong);
        }
    }

    /// <inheritdoc cref="Over"/>
    public GroupSettings AtRestart(GroupSettings settings, ParseResult parse, GroupFolder folder) =>
        Over(settings, parse, folder) switch
        {
            { Doors.Count: > 0 } when settings.Doors.Count == 0 => throw new CommandFailedException(
                ExitCodes.Usage,
                $"The checkpoints of '{folder.Name}' were taken without a door. The first door must be given to "
                + "'artemis run'."),
            { Listen: not null } when settings.Listen is null => throw new CommandFailedException(
                ExitCodes.Usage,
                $"The checkpoints of '{folder.Name}' were taken without --listen. It must be given to 'artemis run'."),
            var now => now,
        };

    private static string? NodeOf(ParseResult parse, Option<string?> option) =>
        parse.GetValue(option) is not { } typed ? null
        : NodeName.TryParse(typed.Trim().ToLowerInvariant(), out NodeName node) ? node.Value
        : throw new FormatException($"{option.Name} takes a node name, and '{typed}' is not one.");
}
