using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Artemis;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl artemis verify --restore.</summary>
internal static class ArtemisTrialRestore
{
    internal static Option<bool> Flag() => new("--restore")
    {
        Description = "Restores the last checkpoint in a sandbox instead, without running the program",
    };

    internal static async Task<int> RunAsync(
        ArtemisOptions options, ParseResult parse, GroupFolder folder, CancellationToken cancellation)
    {
        TrialReport report = await TrialRestore.RunAsync(folder, TimeProvider.System, cancellation);
        string[] missing =
            [.. report.MissingDirectories.Select(path => $"The installation directory '{path}' is missing here.")];
        (string state, string line) = report.State switch
        {
            TrialState.Passed => ("passed", $"of checkpoint {report.Checkpoint} passed."),
            TrialState.Failed => ("failed", $"of checkpoint {report.Checkpoint} failed: {report.Reason}"),
            TrialState.Postponed => ("postponed", $"was postponed: {report.Reason}"),
            _ => ("not run", $"did not run: {report.Reason}"),
        };
        bool isProven = report.State == TrialState.Passed && missing.Length == 0;
        if (options.Context.WantsJson(parse))
        {
            options.Terminal.Json(new JsonObject
            {
                ["restore"] = state,
                ["checkpoint"] = report.Checkpoint,
                ["reason"] = report.Reason,
                ["missingDirectories"] = JsonForms.Array(report.MissingDirectories, path => JsonValue.Create(path)),
            });
            return isProven ? ExitCodes.Done : ExitCodes.Refused;
        }

        line = string.Join(' ', ["The trial restore", line, .. missing]);
        options.Terminal.Output.WriteLine(isProven ? line : throw new CommandFailedException(ExitCodes.Refused, line));
        return ExitCodes.Done;
    }
}
