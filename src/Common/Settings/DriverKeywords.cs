using System.Data.Common;
using System.Text.RegularExpressions;

namespace Ccr.Client.Settings;

/// <summary>Keeps the password of a mistyped ADO.NET connection string out of name lookups and error texts.</summary>
internal static partial class DriverKeywords
{
    private const string PasswordIs = @"(password|passwd|pwd|psw)\s*=";
    private const string Forms =
        "Write only a URL, or Host=...;Database=...;Username=...;Password=... with semicolons between the settings.";

    /// <summary>The settings, with keywords in lower case. Empty if the text has another form.</summary>
    public static (string Key, string Value)[] Read(string text)
    {
        try
        {
            DbConnectionStringBuilder settings = new() { ConnectionString = text };
            return [.. settings.Keys.Cast<string>().Select(key => (key, $"{settings[key]}"))];
        }
        catch (ArgumentException)
        {
            return [];
        }
    }

    public static bool IsSocket(string host) =>
        host.TrimStart() is ['/' or '\\' or '@', ..] or [_, ':', '/' or '\\', ..];

    /// <summary>
    /// Rejects a password inside a setting that goes to a DNS resolver, or that a server quotes in its errors.
    /// </summary>
    /// <param name="keywords">A connection string for the driver.</param>
    /// <param name="typed">
    /// The user's original text. A user name or database name that is quoted there is never rejected.
    /// </param>
    public static void RejectMisplacedPassword(string keywords, string typed)
    {
        foreach ((string key, string value) in Read(keywords))
        {
            bool isMisplaced = key.Replace(" ", "", StringComparison.Ordinal) switch
            {
                "host" or "server" or "datasource" or "address" or "addr" or "networkaddress" => IsMoreThanHosts(value),
                "port" or "database" or "db" or "dbname" or "initialcatalog" or "username" or "user" or "userid"
                    or "uid" => Password().IsMatch(value) && !IsQuoted(value, typed),
                _ => false,
            };
            if (isMisplaced)
            {
                throw new ArgumentException($"Its '{key}' contains other settings, or a password. {Forms}");
            }
        }
    }

    /// <summary>
    /// Assigns a connection string in any supported form to a driver's builder. The driver's own error is replaced,
    /// because it could quote the password.
    /// </summary>
    /// <returns>The result of <see cref="ConnectionUrl.ToConnectionString"/>.</returns>
    /// <exception cref="ArgumentException">The text cannot be used. The message repeats no value.</exception>
    public static string Assign(DbConnectionStringBuilder driver, string text, string kind)
    {
        string keywords = ConnectionUrl.ToConnectionString(text, kind);
        if (Accepts(() => driver.ConnectionString = keywords))
        {
            return keywords;
        }

        (string Key, string Value)[] all = Read(keywords);
        int wrong = Array.FindIndex(all, one => !Accepts(() => driver[one.Key] = one.Value));
        throw new ArgumentException(
            wrong > 0 && Password().IsMatch($"{all[wrong - 1].Key}=") && PasswordKeyword().IsMatch(text)
                ? "The setting after the password is not valid. Quote a password that contains a separator."
            : wrong >= 0 && Keyword().IsMatch(all[wrong].Key)
                ? $"The driver does not know the setting '{all[wrong].Key}', or rejects its value."
            : Forms);
    }

    private static bool Accepts(Action assign)
    {
        try
        {
            assign();
            return true;
        }
        catch (Exception e) when (e is ArgumentException or FormatException or OverflowException
            or InvalidOperationException or InvalidCastException or KeyNotFoundException or NotSupportedException)
        {
            return false;
        }
    }

    /// <summary>
    /// True if a host setting contains other settings or a password. A list of hosts is accepted, because it works
    /// while any of its hosts does. Some drivers accept attributes in parentheses.
    /// </summary>
    private static bool IsMoreThanHosts(string value) => value.Split(',') switch
    {
        _ when Password().IsMatch(value) => !Directory.Exists(value),
        var hosts when hosts.Any(IsSocket) => false,
        [[not '(', ..] host] when host.Contains('=', StringComparison.Ordinal) => true,
        _ => UserAndPassword().IsMatch(value),
    };

    private static bool IsQuoted(string value, string typed) =>
        typed.Contains($"'{value}'", StringComparison.Ordinal)
        || typed.Contains($"\"{value}\"", StringComparison.Ordinal);

    [GeneratedRegex(PasswordIs, RegexOptions.IgnoreCase)]
    private static partial Regex PasswordKeyword();

    /// <summary>Matches a password setting, or a URL with a password.</summary>
    [GeneratedRegex($"{PasswordIs}|://[^:]*:.*@", RegexOptions.IgnoreCase)]
    private static partial Regex Password();

    [GeneratedRegex("^[^:]*:.*@")]
    private static partial Regex UserAndPassword();

    /// <summary>
    /// Matches a plausible keyword. In a pasted command or address, the parser takes everything before the first '=' as
    /// a keyword.
    /// </summary>
    [GeneratedRegex("^[a-z]+([ _-][a-z]+)*$")]
    private static partial Regex Keyword();
}
