using Ccr.Protocol;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Options;

namespace Ccr.CcrManager;

/// <summary>
/// Where the managers that live in an application's processes keep their logs: the configuration section
/// "CcrEmbedded". Times in milliseconds.
/// </summary>
public sealed class EmbeddedCcrManagerOptions
{
    /// <summary>The configuration section.</summary>
    public const string Section = "CcrEmbedded";

    /// <summary>
    /// The directory of the slots, which the application's processes on this machine share. It must outlive them.
    /// </summary>
    public string Root { get; set; } = "";

    /// <summary>The application's name. Its slots are <c>NAME-1</c>, <c>NAME-2</c> and so on.</summary>
    public string Application { get; set; } = "";

    /// <summary>
    /// The number of slots in a directory, for running processes and for dead ones that are not yet recovered. At most
    /// 999.
    /// </summary>
    public int SlotsMax { get; set; } = 64;

    /// <summary>How often a process checks for dead slots.</summary>
    public int LookIntervalMs { get; set; } = 2_000;

    /// <summary>How long a log that was taken over must be idle before it is released.</summary>
    public int QuietMs { get; set; } = 3_000;

    /// <summary>How long a log that was taken over is kept for an unreachable node.</summary>
    public int PeersPatienceMs { get; set; } = 600_000;

    /// <summary>The delay before a failed takeover is retried.</summary>
    public int RetryMs { get; set; } = 30_000;

    /// <summary>
    /// Sets more of each manager's options, after the configuration section "Ccr"; node and directory come from the
    /// slot.
    /// </summary>
    public Action<CcrManagerOptions>? ConfigureManager { get; set; }
}

/// <summary>Checks the options before anything is opened; each failure is a sentence that says what to do.</summary>
internal sealed class EmbeddedCcrManagerOptionsValidator : IValidateOptions<EmbeddedCcrManagerOptions>
{
    /// <summary>The most slots of one root.</summary>
    public const int SlotsMax = 999;

    /// <inheritdoc/>
    public ValidateOptionsResult Validate(string? name, EmbeddedCcrManagerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        List<string> wrong = [.. Check(options)];
        return wrong.Count == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(wrong);
    }

    private static IEnumerable<string> Check(EmbeddedCcrManagerOptions options)
    {
        if (string.IsNullOrWhiteSpace(options.Root))
        {
            yield return "The embedded manager has no root: set Root to a directory that all processes of the "
                + "application on this machine share.";
        }

        if (options.SlotsMax is < 1 or > SlotsMax)
        {
            yield return $"SlotsMax is {options.SlotsMax}: use 1 to {SlotsMax}.";
        }

        if (options.Application.Length == 0)
        {
            yield return "The embedded manager's application has no name: set Application, for example to shop.";
        }
        else if (!NodeName.TryParse($"{options.Application}-{options.SlotsMax}", out _))
        {
            yield return $"'{options.Application}' cannot be used as a node name: with the suffix "
                + $"'-{options.SlotsMax}', it must be 1 to {Limits.NodeNameOctetsMax} characters of a-z, 0-9 and '-'.";
        }

        (string Name, int Value)[] times =
        [
            (nameof(options.LookIntervalMs), options.LookIntervalMs), (nameof(options.QuietMs), options.QuietMs),
            (nameof(options.PeersPatienceMs), options.PeersPatienceMs), (nameof(options.RetryMs), options.RetryMs),
        ];
        foreach ((string name, int value) in times)
        {
            if (value <= 0)
            {
                yield return $"{name} is {value}: it must be more than 0 milliseconds.";
            }
        }
    }
}
