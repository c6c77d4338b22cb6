using System.Text.Json.Nodes;
using Ccr.Ccrctl;

namespace Ccr.Osi.Tests;

/// <summary>ccrctl decode with OSI streams.</summary>
public sealed class DecodeTests
{
    private readonly AssociationPair _pair = AssociationPair.Conversation();

    [Theory]
    [InlineData(true, "AARQ.*called CN=tokyo.*MinorSyncPoint, serial number 1.*reached.*c-BEGIN-RI.*RLRQ")]
    [InlineData(false, "AARE.*accepted.*TypedData.*reached.*c-READY-RI.*ResynchronizeAck.*c-ROLLBACK-RC.*RLRE")]
    public async Task Either_direction_is_decoded_alone(bool isDown, string pattern)
    {
        byte[] stream = [.. _pair.Transcript.Where(one => one.IsDown == isDown).SelectMany(one => one.Bytes)];
        Assert.Matches("(?s)" + pattern, await DecodeAsync(stream, ExitCodes.Done));
    }

    [Fact]
    public async Task Json_has_one_object_for_each_PDU()
    {
        string[] lines = (await DecodeAsync(_pair.Stream, ExitCodes.Done, "--json")).Trim().Split('\n');
        Assert.Equal(_pair.Transcript.Count, lines.Length);
        Assert.Equal("CCR", (string?)JsonNode.Parse(lines[2])!["values"]![0]!["module"]);
    }

    [Fact]
    public async Task A_cut_stream_is_decoded_up_to_the_cut() =>
        Assert.Matches("(?s)RLRQ.*ends within a PDU", await DecodeAsync(_pair.Stream[..^1], ExitCodes.Refused));

    [Fact]
    public async Task A_missing_functional_unit_is_named() => Assert.Contains(
        "activity management", await DecodeAsync(new HandwrittenCaller().Tsdu("01002D03290141"), ExitCodes.Done));

    private static async Task<string> DecodeAsync(byte[] stream, int exitCode, params string[] options)
    {
        using StringWriter output = new();
        Terminal terminal = new(output, output, TextReader.Null, false);
        string[] command = ["decode", Convert.ToHexString(stream), .. options];
        Assert.Equal(exitCode, await CommandLine.RunAsync(command, terminal, CancellationToken.None));
        return output.ToString();
    }
}
