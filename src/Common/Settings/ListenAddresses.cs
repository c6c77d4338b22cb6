namespace Ccr.Client.Settings;

/// <summary>A manager's setting Listen: "HOST:PORT", "osi:HOST:PORT", or both with a comma between them.</summary>
/// <param name="Tcp">"HOST:PORT" for CCR-Link, or null.</param>
/// <param name="Osi">"HOST:PORT" for the OSI stack, or null.</param>
internal readonly record struct ListenAddresses(string? Tcp, string? Osi)
{
    /// <summary>Marks the address of an OSI listener.</summary>
    public const string OsiPrefix = "osi:";

    /// <summary>
    /// The address that is announced to other nodes. CCR-Link is preferred, because earlier releases cannot use OSI.
    /// </summary>
    public string Primary => Tcp ?? Osi!;

    /// <summary>Of several addresses of one kind, the last counts.</summary>
    public static ListenAddresses Parse(string listen) => listen.Split(',', StringSplitOptions.TrimEntries).Aggregate(
        default(ListenAddresses),
        (found, one) => OsiPart(one) is { } osi ? found with { Osi = osi } : found with { Tcp = one });

    /// <summary>"HOST:PORT" of an OSI address, and null for any other. "osi:7400" names a host called osi.</summary>
    public static string? OsiPart(string address) => address.Trim() is var text
        && text.StartsWith(OsiPrefix, StringComparison.OrdinalIgnoreCase) && text.LastIndexOf(':') >= OsiPrefix.Length
            ? text[OsiPrefix.Length..].Trim('/')
            : null;

    public override string ToString() => Osi is null ? Primary : $"{Tcp}{(Tcp is null ? "" : ",")}{OsiPrefix}{Osi}";
}
