using System.Text.Json.Nodes;
using Ccr.Asn1;
using Ccr.Osi;

namespace Ccr.Ccrctl.Frames;

/// <summary>Prints the TCP stream of an OSI association: each PDU's layers, and the values that it carries.</summary>
internal static class OsiStreamText
{
    private static readonly (string Module, string Type) Apdus = ("CCR", "CCR-APDUS");
    private static readonly (string Module, string Type) Link = ("CCR-Link", "Link-message");
    private static readonly (string Module, string Type) Profile = ("CCR-Profile", "Profile-data");

    /// <exception cref="CommandFailedException">A PDU is malformed. Those before it were printed.</exception>
    public static void Print(Terminal terminal, byte[] stream, bool json)
    {
        foreach (DecodedUnit unit in OsiDecoder.Decode(stream))
        {
            if (unit.Error is not null)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused, $"The {unit.Length} bytes at {unit.Offset} of the OSI stream: {unit.Error}");
            }

            if (json)
            {
                terminal.Output.WriteLine(ToJson(unit).ToJsonString());
                continue;
            }

            terminal.Lines(string.Join('\n', [
                $"-- OSI, {unit.Length} bytes at {unit.Offset}", .. unit.Layers.Select(layer => $"--   {layer}"),
                .. unit.Values.Select(ToText)]));
        }
    }

    private static string ToText(DecodedValue value) => Read(value) is { } match
        ? $"{match.Value.Type.Name} ::= {match.Value.ToText()}"
        : $"--   a value of context {value.Context}: {Convert.ToHexStringLower(value.Bytes)}";

    private static JsonObject ToJson(DecodedUnit unit) => new()
    {
        ["offset"] = unit.Offset,
        ["bytes"] = unit.Length,
        ["layers"] = new JsonArray([.. unit.Layers.Select(layer => (JsonNode)layer)]),
        ["values"] = new JsonArray([.. unit.Values.Select(value => Read(value) is { } match
            ? FrameText.ToJson(match)
            : new JsonObject { ["context"] = value.Context, ["hex"] = Convert.ToHexStringLower(value.Bytes) })]),
    };

    private static Asn1Match? Read(DecodedValue value)
    {
        if (value.Syntax is not { } syntax)
        {
            return null;
        }

        (string module, string type) = syntax switch { Syntax.Link => Link, Syntax.Profile => Profile, _ => Apdus };
        try
        {
            return new Asn1Match(module, Asn1Schema.Ccr.Decode(module, type, value.Bytes), 0);
        }
        catch (Asn1Exception)
        {
            return null; // it is shown in hexadecimal
        }
    }
}
