using System.CommandLine;
using Ccr.Artemis;

namespace Ccr.Ccrctl.Commands;

/// <summary>The options with which run and up define a group and its program.</summary>
internal sealed class ArtemisProgramOptions(ArtemisOptions options)
{
    private const int KeepDefault = 3;

    private readonly Option<string> _group = new("--group")
    {
        Description = "the group's name: 1 to 24 characters of a-z, 0-9 and '-'",
        HelpName = "NAME",
        Required = true,
    };

    private readonly Option<int> _keep = new("--keep")
    {
        Description = "how many committed checkpoints to keep for a restart, at least 1",
        HelpName = "N",
        DefaultValueFactory = _ => KeepDefault,
    };

    private readonly Option<string?> _space = new("--space-limit")
    {
        Description = "how much disk space the group's checkpoints may use, such as 4GiB",
        HelpName = "SIZE",
    };

    private readonly Option<string[]> _files = new("--files")
    {
        Description =
            "include the files in this directory in each checkpoint, whichever process changes them; may be repeated",
        HelpName = "DIR",
    };

    public Option<string?> Every { get; } = new("--every")
    {
        Description = "time between two checkpoints, such as 500ms or 2s; without it, only on request",
        HelpName = "TIME",
    };

    public Option<bool> Anew { get; } = new("--anew") { Description = "delete the group's existing checkpoints" };

    public Argument<string[]> Program { get; } = new("COMMAND")
    {
        Description = "the program and its arguments, after --",
        Arity = ArgumentArity.OneOrMore,
    };

    public ArtemisOutsideOptions Outside { get; } = new();

    public Command Create(string name, string description)
    {
        Command command = new(name, description) { _group, Every, _keep, _space, _files, Anew, Program };
        Outside.AddTo(command);
        return command;
    }

    public (GroupFolder Folder, GroupSettings Settings) Read(ParseResult parse)
    {
        GroupFolder folder = options.FolderOf(parse, parse.GetRequiredValue(_group));
        GroupSettings settings = new()
        {
            EveryMs = ArtemisOptions.MillisecondsOf(parse.GetValue(Every), parse),
            Keep = ArtemisOptions.KeepOf(parse, _keep),
            SpaceLimitOctets = ArtemisOptions.OctetsOf(parse.GetValue(_space), parse),
            Node = options.NodeOf(parse),
            Files = ArtemisOptions.FoldersOf(parse, _files),
        };
        return (folder, Outside.Over(settings, parse, folder));
    }
}
