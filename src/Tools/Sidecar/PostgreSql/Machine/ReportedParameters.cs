namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>The parameters that the server reports, as they are in one connection's turns.</summary>
internal sealed class ReportedParameters(IReadOnlyDictionary<string, string> first)
{
    /// <summary>The reported settings in which the sidecar's sessions may differ from a connection's own.</summary>
    public static readonly string[] Following =
    [
        SettingSql.ClientEncoding, "datestyle", "intervalstyle", "timezone", "standard_conforming_strings",
        "default_transaction_read_only", "search_path",
    ];

    /// <summary>What the program still knows of those that have changed since the last ReadyForQuery.</summary>
    private readonly Dictionary<string, string?> _told = [];

    public Dictionary<string, string> Values { get; } = new(first, StringComparer.OrdinalIgnoreCase);

    public bool HasStandardStrings => Values.GetValueOrDefault("standard_conforming_strings") != "off";

    public string? ClientEncoding => Values.GetValueOrDefault(SettingSql.ClientEncoding);

    /// <summary>In these encodings a character can end with the byte of a backslash, which misleads the scan.</summary>
    public SqlStatement? RejectionOfEncoding =>
        ClientEncoding is "SJIS" or "SHIFT_JIS_2004" or "BIG5" or "GBK" or "UHC" or "GB18030" or "JOHAB"
            ? SqlStatement.Reject(
                SqlStatement.NotSupported, $"A transaction cannot have the client encoding {ClientEncoding}. Use UTF8.")
            : null;

    public void Change(string name, string value)
    {
        _told.TryAdd(name, Values.GetValueOrDefault(name));
        Values[name] = value;
    }

    /// <summary>The program does not see a value that the sidecar has replaced at once, as after RESET.</summary>
    public void Report(MessageBuffer toProgram)
    {
        foreach ((string name, string? told) in _told)
        {
            if (Values[name] != told)
            {
                toProgram.Add(Backend.ParameterStatus, $"{name}\0{Values[name]}\0");
            }
        }

        _told.Clear();
    }
}
