using System.Data.Common;
using System.Text.RegularExpressions;

namespace Ccr.Client.Settings;

/// <summary>
/// Converts a database URL, as in DATABASE_URL, or libpq's keyword/value string to an ADO.NET connection string. No
/// error message quotes the input, because a password with an unescaped character can end up in any part of it.
/// </summary>
internal static partial class ConnectionUrl
{
    public const string PostgreSql = "postgresql";
    public const string MySql = "mysql";

    private const string Form = "postgres://USER:PASSWORD@HOST:PORT/DATABASE?NAME=VALUE (or postgresql://, mysql://, "
        + "mariadb://), with special characters percent-encoded";

    /// <summary>
    /// Maps parameter names, without '_' and '-', to driver keywords. Any other name is passed to the driver unchanged.
    /// </summary>
    private static readonly Dictionary<string, string> Keywords = new(StringComparer.OrdinalIgnoreCase)
    {
        ["host"] = "Host",
        ["socket"] = "Host",
        ["unixsocket"] = "Host",
        ["user"] = "Username",
        ["dbname"] = "Database",
        ["ssl"] = "SSL Mode",
        ["sslmode"] = "SSL Mode",
        ["sslpassword"] = "SSL Password",
        ["sslnegotiation"] = "SSL Negotiation",
        ["sslrootcert"] = "Root Certificate",
        ["sslca"] = "SSL CA",
        ["sslkey"] = "SSL Key",
        ["applicationname"] = "Application Name",
        ["channelbinding"] = "Channel Binding",
        ["clientencoding"] = "Client Encoding",
        ["gssencmode"] = "GSS Encryption Mode",
        ["krbsrvname"] = "Kerberos Service Name",
        ["requireauth"] = "Require Auth",
        ["targetsessionattrs"] = LibpqSettings.Target,
        ["schema"] = "Search Path",
        ["currentschema"] = "Search Path",
        ["searchpath"] = "Search Path",
    };

    /// <summary>The kind of database that a URL names; null for any other text.</summary>
    public static string? KindOf(string? text) => Scheme().Match(text ?? "").Groups[1].Value.ToUpperInvariant() switch
    {
        "POSTGRES" or "POSTGRESQL" => PostgreSql,
        "MYSQL" or "MARIADB" => MySql,
        _ => null,
    };

    /// <summary>Converts a URL or libpq's keyword/value string. Any other text is returned unchanged.</summary>
    /// <param name="text">What the user gave.</param>
    /// <param name="kind">The configured kind of the database.</param>
    /// <exception cref="ArgumentException">The text cannot be used; the message gives the right form.</exception>
    public static string ToConnectionString(string text, string kind)
    {
        string keywords = Scheme().Match(text) is { Success: true } scheme ? FromUrl(text, scheme, kind)
            : kind is not (MySql or "mariadb") && LibpqWords.Read(text) is { } words ? FromWords(words)
            : text;
        DriverKeywords.RejectMisplacedPassword(keywords, text);
        return keywords;
    }

    private static string FromWords(Dictionary<string, string> words)
    {
        words.Remove("host", out string? host);
        words.Remove("hostaddr", out string? address);
        if ((host is null) == (address is null))
        {
            throw new ArgumentException("It must have a value for either host or hostaddr, and not for both.");
        }

        DbConnectionStringBuilder settings = new() { ["Host"] = host ?? address };
        foreach ((string name, string value) in words)
        {
            Set(settings, name, value, PostgreSql);
        }

        LibpqSettings.Translate(settings);
        return settings.ConnectionString;
    }

    private static string FromUrl(string text, Match scheme, string kind)
    {
        string named = KindOf(text) ?? throw new ArgumentException(
            $"It is a URL of an unknown kind: write {Form}, or Host=...;Database=...;Username=...;Password=....");
        if (kind is PostgreSql or MySql && kind != named)
        {
            throw new ArgumentException($"It is a URL of a {named} database, but the kind is {kind}: change one.");
        }

        Match url = Parts().Match(text[scheme.Length..].TrimEnd());
        DbConnectionStringBuilder settings = [];
        SetHosts(settings, url.Success ? url.Groups["hosts"].Value : throw Malformed(), named);
        foreach (string keyword in (string[])["Username", "Password", "Database"])
        {
            if (url.Groups[keyword].Length > 0)
            {
                settings[keyword] = Uri.UnescapeDataString(url.Groups[keyword].Value);
            }
        }

        foreach (string parameter in url.Groups["query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            string[] pair = [.. parameter.Split('=', 2).Select(Uri.UnescapeDataString)];
            Set(settings, pair is [[_, ..] name, _] ? name : throw Malformed(), pair[1], named);
        }

        if (named == PostgreSql)
        {
            LibpqSettings.Translate(settings);
        }

        return settings.ConnectionString;
    }

    private static void SetHosts(DbConnectionStringBuilder settings, string hosts, string kind)
    {
        Match[] all = [.. hosts.Split(',').Select(one => HostAndPort().Match(one))];
        if (!Array.TrueForAll(all, one => one.Success))
        {
            throw Malformed();
        }

        // Npgsql takes a port for each host, MySqlConnector one for all.
        string[] ports = [.. all.Select(one => one.Groups["port"].Value).Distinct()];
        if (ports.Length > 1 && kind == MySql)
        {
            throw new ArgumentException("Its hosts have different ports, and the driver supports only one.");
        }

        settings["Host"] = hosts.Length == 0 ? "localhost" : Uri.UnescapeDataString(
            ports.Length > 1 ? hosts : string.Join(',', all.Select(one => one.Groups["host"].Value)));
        if (ports is [[_, ..] port])
        {
            settings["Port"] = port;
        }
    }

    private static void Set(DbConnectionStringBuilder settings, string name, string value, string kind)
    {
        string plain = Plain(name), keyword = plain switch
        {
            "SSLCERT" => kind == MySql ? "SSL Cert" : "SSL Certificate",
            "CONNECTTIMEOUT" => kind == MySql ? "Connection Timeout" : "Timeout",
            _ => Keywords.GetValueOrDefault(plain, name),
        };
        if (plain == "SSLROOTCERT" && value == "system")
        {
            // In libpq this means the system's authorities, which Npgsql uses anyway, and full verification.
            (keyword, value) = ("SSL Mode", "verify-full");
        }

        settings[keyword] = keyword != "SSL Mode" ? value : Plain(value) switch
        {
            "DISABLE" or "DISABLED" or "FALSE" or "0" => kind == MySql ? "None" : "Disable",
            "PREFER" or "PREFERRED" => kind == MySql ? "Preferred" : "Prefer",
            "REQUIRE" or "REQUIRED" or "NOVERIFY" or "TRUE" or "1" => kind == MySql ? "Required" : "Require",
            "VERIFYCA" => "VerifyCA",
            "VERIFYFULL" or "VERIFYIDENTITY" => "VerifyFull",
            _ => value,
        };
    }

    private static string Plain(string name) =>
        string.Concat(name.Where(c => c is not ('_' or '-'))).ToUpperInvariant();

    private static ArgumentException Malformed() => new($"It is a URL that cannot be parsed: write {Form}.");

    [GeneratedRegex(@"^\s*([a-z][a-z0-9+.:-]*)://", RegexOptions.IgnoreCase)]
    private static partial Regex Scheme();

    [GeneratedRegex(
        @"^(?>((?<Username>[^:/?]*)(:(?<Password>[^/?]*))?@)?)(?<hosts>[^/?@#]*)(/(?<Database>[^/?@#]*))?"
        + @"(\?(?<query>[^@]*|(?<=/[^?]*\?).*))?$",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Parts();

    [GeneratedRegex(@"^(\[(?<host>[^\]]+)\]|(?<host>[^:\[\]]*))(:(?<port>[0-9]{0,5}))?$", RegexOptions.ExplicitCapture)]
    private static partial Regex HostAndPort();
}
