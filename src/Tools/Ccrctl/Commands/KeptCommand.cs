using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Common.Utilities;
using Ccr.FileServer.Service;
using Ccr.Resources.Files;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl node kept: the changes that a file Server has kept after damage, and their repair.</summary>
internal static class KeptCommand
{
    private const int RangesShownMax = 5;

    public static Command Create(CommandContext context)
    {
        Argument<string?> id = new("ID")
        {
            Description = "only this transaction, as the list shows it: tokyo:3.42",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<bool> apply = new("--apply") { Description = "write its changes; the node must be stopped" };
        Option<bool> overwrite = new("--overwrite") { Description = "also to files that have been changed since" };
        Option<string?> root = new("--root") { Description = "the served directory, if Files:Root is set" };
        Option<string?> state = new("--state") { Description = "the state directory, if Files:State is set" };
        Confirmation confirmation = new();
        Command command = new("kept", "List the changes to files that damage has left out, or apply them")
        {
            id, apply, overwrite, root, state,
        };
        confirmation.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(apply) ? result.GetValue(id) is null : result.GetValue(overwrite))
            {
                result.AddError("--apply needs a transaction ID, and --overwrite needs --apply.");
            }
        });
        command.SetAction(async (parse, cancellation) =>
        {
            FileServerOptions node = new()
            {
                Data = context.Node(parse).Root,
                Root = parse.GetValue(root),
                State = parse.GetValue(state),
            };
            try
            {
                List<KeptImage> images = Find(node, parse.GetValue(id));
                if (!parse.GetValue(apply))
                {
                    return List(context, parse, images);
                }

                using FilePromises stopped = await FilePromises.OpenAsync(
                    node, new DelegateLogger(context.Terminal.Error.WriteLine), cancellation);
                confirmation.Require(
                    parse, context.Terminal, $"Continue only if {images[0].Action} has to be committed here, and "
                    + "nobody has repeated its changes.", $"{images[0].Action}", "apply");
                await stopped.ApplyAsync(images[0].File, parse.GetValue(overwrite));
                context.Terminal.Output.WriteLine($"The kept changes of {images[0].Action} are applied.");
                return ExitCodes.Done;
            }
            catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
            {
                throw new CommandFailedException(ExitCodes.Refused, failed.Message);
            }
        });
        return command;
    }

    private static List<KeptImage> Find(FileServerOptions node, string? id)
    {
        List<KeptImage> found = KeptImage.ReadAll(node.RootFolder, node.StateFolder)
            .FindAll(image => id is null || image.Action?.ToString() == id);
        return found is [] && id is not null
            ? throw new CommandFailedException(
                ExitCodes.Refused, $"The file Server has kept no changes of '{id}': write the ID as the list shows it.")
            : found;
    }

    private static int List(CommandContext context, ParseResult parse, List<KeptImage> images)
    {
        if (context.WantsJson(parse))
        {
            context.Terminal.Json(new JsonArray([.. images.Select(ToJson)]));
            return ExitCodes.Done;
        }

        context.Terminal.Table(
            ["transaction", "file", "change", "bytes", "now", "image"],
            images.SelectMany(image => image.Changes.DefaultIfEmpty(new("", "", [], "")).Select(one => new[]
            {
                $"{image.Action}", one.Path, one.Change, RangesOf(one), one.Now,
                Path.GetFileName(image.File) + (image.IsWhole ? "" : " (damaged)"),
            })),
            "The file Server of this node has kept no changes.");
        return ExitCodes.Done;
    }

    private static string RangesOf(KeptChange change) => string.Join(
        ", ", change.Ranges.Take(RangesShownMax).Select(range => $"{range.Offset}-{range.Offset + range.Length - 1}"))
        + (change.Ranges.Count > RangesShownMax ? $" and {change.Ranges.Count - RangesShownMax} more" : "");

    private static JsonObject ToJson(KeptImage image) => new()
    {
        ["action"] = image.Action?.ToString(),
        ["image"] = image.File,
        ["whole"] = image.IsWhole,
        ["files"] = new JsonArray([.. image.Changes.Select(one => new JsonObject
        {
            ["path"] = one.Path,
            ["change"] = one.Change,
            ["now"] = one.Now,
            ["ranges"] = new JsonArray([.. one.Ranges.Select(
                range => new JsonObject { ["offset"] = range.Offset, ["length"] = range.Length })]),
        })]),
    };
}
