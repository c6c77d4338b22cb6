using System.CommandLine;
using Ccr.Protocol;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// Asks twice before a promise is broken (SEM-4): first the identifier is to be typed, then the word for what will be
/// done. Without a person at the terminal both --yes and --i-know are needed.
/// </summary>
internal sealed class Confirmation
{
    public Option<bool> Yes { get; } = new("--yes") { Description = "skip the first confirmation" };

    public Option<bool> IKnow { get; } = new("--i-know") { Description = "skip the second confirmation" };

    public void AddTo(Command command)
    {
        command.Add(Yes);
        command.Add(IKnow);
    }

    /// <summary>Returns when both questions are answered; otherwise nothing is done.</summary>
    /// <exception cref="CommandFailedException">An answer was another, or nobody can be asked.</exception>
    public void Require(ParseResult parse, Terminal terminal, string what, string subject, string word)
    {
        terminal.Error.WriteLine(what);
        Ask(terminal, parse.GetValue(Yes), $"To continue, type {subject}: ", subject);
        Ask(terminal, parse.GetValue(IKnow), $"This cannot be undone. To confirm, type {word}: ", word);
    }

    /// <summary>
    /// Replaces <see cref="Require"/> for an order that does not apply, so that no false warning is shown. With both
    /// flags it returns, and the manager gives its own reason.
    /// </summary>
    public void RefuseUnlessConfirmed(ParseResult parse, Terminal terminal, string why)
    {
        if (!parse.GetValue(Yes) || !parse.GetValue(IKnow))
        {
            throw new CommandFailedException(
                terminal.IsInteractive ? ExitCodes.Refused : ExitCodes.Usage, $"Nothing was done: {why}");
        }
    }

    private static void Ask(Terminal terminal, bool answered, string question, string expected)
    {
        if (answered)
        {
            return;
        }

        if (!terminal.IsInteractive)
        {
            throw new CommandFailedException(
                ExitCodes.Usage, "Nothing was done: without a terminal, pass both --yes and --i-know.");
        }

        terminal.Error.Write(Printable.Of(question));
        if (terminal.Input.ReadLine()?.Trim() != expected)
        {
            throw new CommandFailedException(ExitCodes.Refused, "Nothing was done: the answer did not match.");
        }
    }
}
