using System.Globalization;
using System.Text.Json.Nodes;

namespace Ccr.Osi.Tests;

/// <summary>Wireshark's own dissectors, with ours on top, read what nodes send.</summary>
[Trait("Category", "Long")]
public sealed class WiresharkTests : IDisposable
{
    /// <summary>It runs in a network namespace of its own, so the capture has only the demo's packets.</summary>
    private const string Capture = """
        set -e
        "$1" link set lo up
        dumpcap -q -i lo -B 64 -f tcp -w demo.pcapng &
        trap 'kill $!; wait' EXIT
        until [ -s demo.pcapng ]; do kill -0 $!; sleep 0.1; done
        dotnet "$2" --osi --json
        """;

    private readonly Workspace _workspace = new();

    public void Dispose() => _workspace.Dispose();

    [Fact]
    [Needs("tshark")]
    public async Task Every_kind_of_APDU_is_found_with_its_transaction()
    {
        await File.WriteAllLinesAsync(_workspace.PathOf("dump.txt"),
            from one in AssociationPair.Conversation().Transcript
            from segment in one.Bytes.Chunk(30)
            select $"{(one.IsDown ? "I" : "O")}\n000000 {BitConverter.ToString(segment).Replace('-', ' ')}");
        await _workspace.RunAsync(["text2pcap", "-D", "-T", "40000,7102", "dump.txt", "demo.pcapng"]);

        string[][] rows = await ReadAsync("ccr.apdu", "ccr.transaction");

        Assert.Equal("11 12 1 2 3 4 5 6 1 7 8 1 7 8 1 13 9 10", string.Join(' ', Column(rows, 0)));
        Assert.Equal("i1 i2 i3 i4 i1 i1", string.Join(' ', Column(rows, 1)));
    }

    [Fact]
    [Needs("tshark")]
    [Needs(Prerequisites.Root)]
    public async Task The_demo_survives_its_kills_and_every_APDU_of_its_capture_is_found()
    {
        string demo = ThisBuild.OutputOf("Ccr.Demo", "ccr-demo.dll");
        JsonNode report = JsonNode.Parse(await _workspace.RunAsync(
            ["unshare", "--net", "sh", "-c", Capture, "sh", Prerequisites.Find("ip"), demo]))!;
        Assert.True((int)report["kills"]! >= 7 && (int)report["inDoubt"]! == 0, report.ToString());

        string[][] rows = await ReadAsync("ccr.apdu", "tcp.stream", "tcp.srcport", "tcp.seq", "tcp.payload");
        rows = [.. rows.DistinctBy(row => (row[1], row[2], row[3]))]; // without retransmissions

        int[] found = [.. Column(rows, 0).Select(tag => int.Parse(tag, CultureInfo.InvariantCulture)).Order()];
        IEnumerable<int> sent =
            from direction in rows.GroupBy(row => (row[1], row[2]))
            let stream = Convert.FromHexString(string.Concat(direction.Select(row => row[4])))
            from value in OsiDecoder.Decode(stream).SelectMany(unit => unit.Values)
            where value.Syntax == Syntax.Ccr
            select Apdu.Decode(value.Bytes, out _)!.TagNumber;
        Assert.Equal(sent.Order().CountBy(tag => tag), found.CountBy(tag => tag));
        Assert.Superset(Enumerable.Range(1, 12).ToHashSet(), found.ToHashSet());
    }

    private static IEnumerable<string> Column(string[][] rows, int index) =>
        rows.SelectMany(row => row[index].Split(',', StringSplitOptions.RemoveEmptyEntries));

    /// <summary>Fields of each segment of the OSI connections. It fails if one of those is malformed.</summary>
    private async Task<string[][]> ReadAsync(params string[] fields)
    {
        string dissector = Path.Combine(ThisBuild.RepositoryRoot, "deploy", "wireshark", "ccr.lua");
        string[] all = [.. fields, "tcp.stream", "tcp.payload", "_ws.malformed", "_ws.lua.error", "ccr.malformed"];
        all = [.. all.Distinct()];
        string output = await _workspace.RunAsync([
            "tshark", "-n", "-X", $"lua_script:{dissector}", "-o", "tcp.try_heuristic_first:TRUE", "-r", "demo.pcapng",
            "-o", "tcp.analyze_sequence_numbers:FALSE", // or it would skip segments that were captured out of order
            "-Y", "tcp.len > 0", "-T", "fields", .. all.SelectMany(field => new[] { "-e", field })]);
        (int stream, int payload) = (Array.IndexOf(all, "tcp.stream"), Array.IndexOf(all, "tcp.payload"));
        string[][] rows = [.. output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split('\t'))
            .GroupBy(row => row[stream])
            .Where(connection => OsiDecoder.Recognizes(Convert.FromHexString(connection.First()[payload])))
            .SelectMany(connection => connection)];
        Assert.All(rows, row => Assert.Equal(["", "", ""], row[^3..]));
        return rows;
    }
}
