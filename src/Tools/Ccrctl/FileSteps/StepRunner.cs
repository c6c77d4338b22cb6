using System.Globalization;
using System.Text;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Common.OperatingSystem;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files;

namespace Ccr.Ccrctl.FileSteps;

/// <summary>What a step did: for people and for JSON.</summary>
/// <param name="Step">The step.</param>
/// <param name="Content">What read found; null for other verbs, and where there is no file.</param>
/// <param name="Before">The number before add; null for other verbs.</param>
/// <param name="After">The number after add; null for other verbs.</param>
internal sealed record StepResult(FileStep Step, string? Content = null, decimal? Before = null, decimal? After = null);

/// <summary>
/// Does the steps of one "run" in one atomic action, in their order. A refusal is an exception: all is undone.
/// </summary>
internal sealed class StepRunner(CcrFiles files, AtomicAction action)
{
    public async Task<StepResult> DoAsync(FileStep step, CancellationToken cancellation)
    {
        switch (step.Verb)
        {
            case FileVerb.Read:
                return new StepResult(step, await ReadTextAsync(step, false, cancellation));
            case FileVerb.Write:
                await files.ReplaceAsync(
                    action, step.Server, step.Path, await ContentOfAsync(step, cancellation), cancellation);
                return new StepResult(step);
            case FileVerb.Append:
                await files.AppendAsync(
                    action, step.Server, step.Path, await ContentOfAsync(step, cancellation), cancellation);
                return new StepResult(step);
            case FileVerb.Delete:
                await files.DeleteAsync(action, step.Server, step.Path, cancellation);
                return new StepResult(step);
            case FileVerb.Add:
                return await AddAsync(step, cancellation);
            case FileVerb.Expect:
                await ExpectAsync(step, cancellation);
                return new StepResult(step);
            case FileVerb.Missing:
                Require(
                    await files.ReadAsync(action, step.Server, step.Path, true, cancellation) is null,
                    $"{step.Name} exists, but was expected to be missing.");
                return new StepResult(step);
            default:
                throw new ArgumentOutOfRangeException(nameof(step), step.Verb, "There is no such verb.");
        }
    }

    private async Task<StepResult> AddAsync(FileStep step, CancellationToken cancellation)
    {
        string saved = await ReadTextAsync(step, true, cancellation)
            ?? throw Refused($"{step.Name} does not exist: write a number to it first.");
        Require(
            FileStep.TryNumber(saved.Trim(), out decimal before),
            $"{step.Name} holds no number, but '{Short(saved)}'.");
        decimal after = before + step.Amount;
        Require(
            step.Least is not { } least || after >= least,
            $"{step.Name} holds {Invariant(before)}: adding {Invariant(step.Amount)} would leave less than"
            + $" {Invariant(step.Least ?? 0)}.");
        string text = Invariant(after) + (saved.EndsWith("\r\n", StringComparison.Ordinal) ? "\r\n" : "\n");
        await files.ReplaceTextAsync(action, step.Server, step.Path, text, cancellation);
        return new StepResult(step, Before: before, After: after);
    }

    private async Task ExpectAsync(FileStep step, CancellationToken cancellation)
    {
        byte[] expected = await ContentOfAsync(step, cancellation);
        byte[] found = await files.ReadAsync(action, step.Server, step.Path, true, cancellation)
            ?? throw Refused($"{step.Name} does not exist.");
        if (found.AsSpan().SequenceEqual(expected))
        {
            return;
        }

        if (!StrictText.TryDecode(found, out string? text))
        {
            throw Refused($"{step.Name} is not text, and not what was expected.");
        }

        Require(
            StrictText.TryDecode(expected, out string? wanted) && Plain(text) == Plain(wanted),
            $"{step.Name} holds '{Short(text)}', not what was expected.");
    }

    private async Task<string?> ReadTextAsync(FileStep step, bool forUpdate, CancellationToken cancellation)
    {
        try
        {
            return await files.ReadTextAsync(action, step.Server, step.Path, forUpdate, cancellation);
        }
        catch (InvalidDataException e)
        {
            throw Refused(e.Message);
        }
    }

    /// <summary>The text without its last line ends, and with all others alike.</summary>
    private static string Plain(string text) => text.Replace("\r\n", "\n", StringComparison.Ordinal).TrimEnd('\n');

    private static async Task<byte[]> ContentOfAsync(FileStep step, CancellationToken cancellation)
    {
        if (step.Text is not ['@', .. string path])
        {
            return Encoding.UTF8.GetBytes(step.Text + "\n");
        }

        const int Limit = 16 << 20;
        return await Task.Run(() => LimitedInput.ReadFile(TypedPath.Expand(path), Limit), cancellation)
            .WaitAsync(cancellation) ?? throw Refused(LimitedInput.TooLarge($"'{path}'", Limit));
    }

    private static void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            throw Refused(otherwise);
        }
    }

    private static CcrRefusedException Refused(string sentence) => new(new Refusal(RefusalCode.Resource, sentence));

    private static string Invariant(decimal number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Short(string text)
    {
        string shown = new([.. text.Trim().Take(40).Select(c => char.IsControl(c) ? '?' : c)]);
        return text.Trim().Length <= 40 ? shown : shown + " ...";
    }
}
