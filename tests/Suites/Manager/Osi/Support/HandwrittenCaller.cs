using System.Text;

namespace Ccr.Osi.Tests;

/// <summary>The PDUs of a partner, built without Ccr's encoders. Each property varies one thing.</summary>
internal sealed record HandwrittenCaller
{
    public const string Arc = "2B0601040181FD59CC4C";
    public const string BeginApdu = "A10BA006810100830107830101", PrepareApdu = "A300", CommitApdu = "A500";

    public string TransportClass { get; init; } = "00";

    public string TransportParameters { get; init; } = "C0010B";

    public int SegmentBytes { get; init; } = 2045;

    public string SessionVersion { get; init; } = "02";

    public string Units { get; init; } = "042A";

    public string SessionParameters { get; init; } = "";

    public string PresentationParameters { get; init; } = "";

    public string AcseContext { get; init; } = "01";

    public string CcrContext { get; init; } = "03";

    public (string Number, string Syntax)[] OtherContexts { get; init; } = [];

    public string ApplicationContext { get; init; } = Arc + "01";

    public string Called { get; init; } = "";

    public string Calling { get; init; } = $"A60E060C{Arc}0301A703020101";

    public string Initialize { get; init; } = "AB00";

    /// <summary>Replaces the whole AARQ.</summary>
    public string? Aarq { get; init; }

    /// <summary>Indefinite lengths where BER allows them, and overlong ones elsewhere.</summary>
    public bool HasLooseLengths { get; init; }

    public byte[] ConnectionRequest => Tpkt(Unit("", $"E000000007{TransportClass}{TransportParameters}"));

    public byte[] Connect => Tsdu(Unit("0D",
        Unit("05", $"1301001601{SessionVersion}1701311A0100") + Unit("14", Units) + SessionParameters + Unit("C1",
            Ber("31", Ber("A0", Ber("80", "01")) + Ber("A2", PresentationParameters + Contexts + Values(AcseContext,
                Aarq ?? Ber("60", Ber("A1", Ber("06", ApplicationContext)) + Called + Calling
                    + Ber("BE", Ber("28", Ber("02", CcrContext) + Ber("A0", Initialize))))))))));

    public byte[] Finish => Tsdu(Unit("09", Unit("C1", Values(AcseContext, "6203800100"))));

    private string Contexts => Ber("A4", string.Concat(
        from context in OtherContexts.Prepend((AcseContext, "52010001")).Append((CcrContext, "57020102"))
        select Ber("30", Ber("02", context.Item1) + Ber("06", context.Item2) + Ber("30", Ber("06", "5101")))));

    public byte[] SyncPoint(int serial, params string[] apdus) => Tsdu("0100" + Unit("31",
        Unit("2A", Convert.ToHexString(Encoding.ASCII.GetBytes($"{serial}"))) + Unit("C1", Values(CcrContext, apdus))));

    public byte[] TypedData(string apdu) => Tsdu("2100" + Values(CcrContext, apdu));

    public byte[] Tsdu(string hex)
    {
        char[][] parts = [.. hex.Chunk(2 * SegmentBytes)];
        return [.. parts.SelectMany(part => Tpkt((part == parts[^1] ? "02F080" : "02F000") + new string(part)))];
    }

    private string Values(string context, params string[] values) =>
        Ber("61", string.Concat(values.Select(value => Ber("30", Ber("02", context) + Ber("A0", value)))));

    private string Ber(string tag, string content) =>
        HasLooseLengths && (Convert.FromHexString(tag)[0] & 0x20) != 0 ? $"{tag}80{content}0000"
        : HasLooseLengths || content.Length / 2 > 127 ? $"{tag}82{content.Length / 2:X4}{content}"
        : Unit(tag, content);

    private static string Unit(string code, string value) =>
        value.Length / 2 < 255 ? $"{code}{value.Length / 2:X2}{value}" : $"{code}FF{value.Length / 2:X4}{value}";

    private static byte[] Tpkt(string tpdu) => Convert.FromHexString($"0300{(tpdu.Length / 2) + 4:X4}{tpdu}");
}
