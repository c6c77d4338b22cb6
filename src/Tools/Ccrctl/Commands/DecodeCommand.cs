using System.CommandLine;
using Ccr.Asn1;
using Ccr.Ccrctl.Frames;
using Ccr.Osi;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl decode.</summary>
internal static class DecodeCommand
{
    public static Command Create(CommandContext context)
    {
        Argument<string[]> hex = new("HEX")
        {
            Description = "the bytes in hexadecimal; default: standard input",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<FileInfo?> file = new("--file")
        {
            Description =
                "frames from any of Ccr's sockets, an OSI stream, or a log segment; binary or hexadecimal",
            HelpName = "FILE",
        };
        Option<string?> module = new("--type")
        {
            Description = "the ASN.1 module of the frames: CCR-Session, CCR-Link, CCR, ... (default: detected)",
            HelpName = "MODULE",
        };
        Command command = new("decode", "Print BER data as ASN.1 values, or as JSON that encode accepts")
        {
            hex, file, module,
        };
        command.SetAction(async (parse, cancellation) =>
        {
            byte[] octets = await InputAsync(
                context, parse.GetValue(hex) ?? [], parse.GetValue(file), cancellation);
            if (parse.GetValue(module) is null && OsiDecoder.Recognizes(octets))
            {
                OsiStreamText.Print(context.Terminal, octets, context.WantsJson(parse));
                return ExitCodes.Done;
            }

            IReadOnlyList<FoundFrame> frames = FrameSplitter.Split(octets);
            if (frames.Count == 0)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused, $"There is no frame in these {octets.Length} bytes.");
            }

            foreach (FoundFrame frame in frames)
            {
                Print(context, frame, FrameText.Read(frame, parse.GetValue(module)), context.WantsJson(parse));
            }

            return ExitCodes.Done;
        });
        return command;
    }

    private static void Print(CommandContext context, FoundFrame frame, IReadOnlyList<Asn1Match> matches, bool json)
    {
        Asn1Match best = matches[0];
        if (json)
        {
            context.Terminal.Output.WriteLine(FrameText.ToJson(best).ToJsonString());
            return;
        }

        context.Terminal.Lines(
            $"-- {best.Module}, {frame.Octets.Length} bytes at {frame.Offset}\n"
            + $"{best.Value.Type.Name} ::= {best.Value.ToText()}");
        if (best.UnknownCount > 0)
        {
            context.Terminal.Output.WriteLine(
                $"-- {best.UnknownCount} elements of it are none that this version knows");
        }

        string[] others = [.. matches.Skip(1).Where(m => m.UnknownCount == best.UnknownCount).Select(m => m.Module)];
        if (others.Length > 0)
        {
            context.Terminal.Output.WriteLine(
                $"-- these bytes could also be of {string.Join(" or ", others)}: say --type");
        }
    }

    private static async Task<byte[]> InputAsync(
        CommandContext context, string[] hex, FileInfo? file, CancellationToken cancellation)
    {
        try
        {
            UserInput input = context.Terminal.UserInput;
            if (file is not null)
            {
                return Hex.Content(await input.ReadDataAsync(file, cancellation));
            }

            string text = hex.Length > 0
                ? string.Join(' ', hex)
                : await input.ReadTextAsync(null, cancellation);
            return Hex.Read(text) ?? throw new CommandFailedException(
                ExitCodes.Usage, "The input is not hexadecimal. For binary data use --file FILE.");
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(ExitCodes.Usage, unreadable.Message);
        }
    }
}
