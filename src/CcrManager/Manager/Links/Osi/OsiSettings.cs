using System.Text;
using Ccr.Client.Settings;
using Ccr.Osi;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager.Links;

/// <summary>Checks and reads the settings of the OSI stack.</summary>
internal static class OsiSettings
{
    private const int TitleLengthMax = 2_048;

    /// <summary>Returns an error message for each invalid setting.</summary>
    public static IEnumerable<string> Check(CcrManagerOptions options)
    {
        if (ObjectId.Parse(options.OsiArc ?? "") is null)
        {
            yield return $"OsiArc is '{options.OsiArc}', which is not an object identifier: write numbers with dots, "
                + $"such as {OsiIdentifiers.DefaultArc}.";
        }

        if (options.OsiAssociationsMax is < 1 or > OsiNetwork.AssociationsMax)
        {
            yield return $"OsiAssociationsMax is {options.OsiAssociationsMax}: use 1 to {OsiNetwork.AssociationsMax}.";
        }

        bool listens = ListenAddresses.Parse(options.Listen ?? "").Osi is not null;
        if (options.IsEmbedded && (listens || options.Partners.Count > 0))
        {
            yield return "An embedded manager has no fixed title, so it cannot have Partners or an OSI listener: "
                + "configure them on a standalone node.";
        }

        HashSet<AeTitle> titles = [.. options.Peers.Keys.Append(options.Node)
            .Where(name => NodeName.TryParse(name, out _)).Select(name => AeTitle.Of(NodeName.Parse(name)))];
        HashSet<string> servers = [];
        foreach ((string name, PartnerOptions partner) in options.Partners)
        {
            if (!NodeName.TryParse(name, out _) || name == options.Node || options.Peers.ContainsKey(name))
            {
                yield return $"'{name}' is not a valid name for a partner: use 1 to {Limits.NodeNameOctetsMax} "
                    + "characters of a-z, 0-9 and '-', and not the name of a node.";
            }

            foreach (string error in CheckAddressing(partner, titles).Concat(CheckBranches(partner, servers)))
            {
                yield return Printable.Of($"Partners:{name}:{error}");
            }
        }
    }

    public static OsiTarget TargetOf(PartnerOptions partner) => new(TitleOf(partner)!, IsNode: false)
    {
        TransportSelector = Selector(partner.TransportSelector)!,
        SessionSelector = Selector(partner.SessionSelector)!,
        PresentationSelector = Selector(partner.PresentationSelector)!,
    };

    /// <summary>"HOST:PORT", or null if the setting is invalid.</summary>
    public static string? AddressOf(PartnerOptions partner)
    {
        string typed = partner.Address?.Trim() ?? "";
        string address = ListenAddresses.OsiPart(typed) ?? typed;
        try
        {
            return FrameAddress.Parse("tcp:" + address) is { Port: > 0 } parsed
                && Uri.CheckHostName(parsed.Host) != UriHostNameType.Unknown ? address : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static IEnumerable<string> CheckAddressing(PartnerOptions partner, HashSet<AeTitle> titles)
    {
        if ($"{partner.Title}{partner.Qualifier}".Length > TitleLengthMax)
        {
            yield return $"Title and Qualifier have more than {TitleLengthMax} characters, which is the limit.";
        }
        else if (TitleOf(partner) is not { } title)
        {
            yield return $"Title '{partner.Title}' with Qualifier '{partner.Qualifier}' is not an AE-title: write an "
                + "object identifier with an optional number, or a name such as O=Bank,CN=ledger.";
        }
        else if (!titles.Add(title.Whole!))
        {
            yield return $"Title is {title}, which a node or another partner has too.";
        }

        if (AddressOf(partner) is null)
        {
            yield return $"Address is '{partner.Address}': write HOST:PORT, such as 127.0.0.1:102.";
        }

        (string Name, string Value, int BytesMax)[] selectors =
        [
            (nameof(partner.TransportSelector), partner.TransportSelector, 32),
            (nameof(partner.SessionSelector), partner.SessionSelector, 16),
            (nameof(partner.PresentationSelector), partner.PresentationSelector, 32),
        ];
        foreach ((string name, string value, int bytesMax) in selectors)
        {
            if (Selector(value) is not { } bytes || bytes.Length > bytesMax)
            {
                yield return $"{name} is '{value}': write up to {bytesMax} bytes in hexadecimal, such as \"0001\".";
            }
        }
    }

    private static IEnumerable<string> CheckBranches(PartnerOptions partner, HashSet<string> servers)
    {
        if (partner.Servers.Concat(partner.Begins).Any(server => string.IsNullOrWhiteSpace(server)
            || Encoding.UTF8.GetByteCount(server) > Limits.ServerNameOctetsMax))
        {
            yield return $"Servers and Begins take names of 1 to {Limits.ServerNameOctetsMax} bytes.";
        }

        foreach (string server in partner.Servers.Distinct().Where(server => !servers.Add(server)))
        {
            yield return $"Servers has {server}, which another partner has too.";
        }

        if (partner.TimeoutMs < 0)
        {
            yield return $"TimeoutMs is {partner.TimeoutMs}: it must not be negative.";
        }
    }

    private static EntityTitle? TitleOf(PartnerOptions partner) =>
        EntityTitle.Parse(partner.Title ?? "", partner.Qualifier);

    private static byte[]? Selector(string? text)
    {
        string hex = string.Concat((text ?? "").Where(c => c is not (' ' or ':')));
        hex = hex.StartsWith("0x", StringComparison.OrdinalIgnoreCase) ? hex[2..] : hex;
        return hex.Length % 2 == 0 && hex.All(char.IsAsciiHexDigit) ? Convert.FromHexString(hex) : null;
    }
}
