using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;

namespace Ccr.Client.Settings;

/// <summary>
/// Normalizes host names and peer addresses as people type them, such as copied from a URL, or with a needless port.
/// </summary>
internal static partial class TypedAddress
{
    public const string ClusterForm = "\"Cluster\": { \"Etcd\": [\"https://HOST:2379\"], \"Name\": \"NAME\" }";

    /// <summary>The host alone, without a scheme, a port or brackets.</summary>
    /// <param name="typed">The value.</param>
    /// <param name="setting">The name of the setting or option, for the warning.</param>
    /// <param name="logger">Gets a warning when a part of the value is ignored.</param>
    public static string Host(string typed, string setting, ILogger logger)
    {
        string bare = WithoutScheme(typed);
        string host = HostAndPort().Match(bare) is { Success: true } both ? both.Groups[1].Value : bare;
        if (host != typed.Trim() || host.Length == 0)
        {
            SettingsReader.SettingDoubtful(
                logger,
                $"{setting} is '{typed}', but must be only a host name or an IP address: write "
                + $"{(host.Length > 0 ? host : "one")}. Listen and AnnouncedPort set the ports.");
        }

        return host.Trim('[', ']');
    }

    /// <summary>"HOST:PORT" or "osi:HOST:PORT", without another scheme.</summary>
    /// <inheritdoc cref="Host" path="/param"/>
    public static string Peer(string typed, string setting, ILogger logger)
    {
        if (ListenAddresses.OsiPart(typed) is { } osi)
        {
            return ListenAddresses.OsiPrefix + Peer(osi, setting, logger);
        }

        string bare = WithoutScheme(typed);
        if (HostAndPort().IsMatch(bare) ? !HasPort(bare) : !IsBareIPv6WithPort(bare))
        {
            SettingsReader.SettingDoubtful(
                logger,
                $"{setting} is '{typed}', where no node can be reached: write HOST:PORT, such as 127.0.0.1:7402.");
            return typed;
        }

        if (bare != typed.Trim())
        {
            SettingsReader.SettingDoubtful(
                logger,
                $"{setting} is '{typed}', but must be only HOST:PORT: write {bare}.");
        }

        return bare;
    }

    /// <summary>
    /// True for a number, a Boolean word or a word such as "null". A DNS resolver would treat these as host names.
    /// </summary>
    public static bool IsNoHost(string host) => NoHost().IsMatch(host.Trim());

    /// <summary>
    /// Warns if "Cluster" or --cluster is a single word, which is as likely the cluster's name as a host.
    /// </summary>
    /// <exception cref="ArgumentException">The word is a number, a Boolean word or a word such as "null".</exception>
    public static void CheckClusterValue(string? value, ILogger logger)
    {
        if (value?.Trim().Trim(',') is [_, ..] word and not "localhost"
            && !word.Contains("etcd", StringComparison.OrdinalIgnoreCase) // the usual name of a service or a member
            && word.All(c => char.IsLetterOrDigit(c) || c is '-' or '_'))
        {
            string form = $"write https://HOST:2379/NAME, or in a file {ClusterForm}.";
            if (IsNoHost(word))
            {
                throw new ArgumentException($"Cluster is a single word that names no host: {form}");
            }

            SettingsReader.SettingDoubtful(
                logger,
                $"Cluster is a single word, and is taken as etcd's host, {word}:2379. If it is the cluster's name, "
                + form);
        }
    }

    private static bool HasPort(string address) =>
        ushort.TryParse(address.AsSpan(address.LastIndexOf(':') + 1), out ushort port) && port > 0;

    private static bool IsBareIPv6WithPort(string address) => address.LastIndexOf(':') is > 0 and int colon
        && IPAddress.TryParse(address.AsSpan(0, colon), out _) && HasPort(address);

    private static string WithoutScheme(string typed) => Scheme().Replace(typed.Trim(), "").TrimEnd('/');

    [GeneratedRegex(
        @"^(-?[0-9]+(\.[0-9]+){0,2}|true|false|yes|no|on|off|null|none|undefined|enabled|disabled|https?)$",
        RegexOptions.IgnoreCase)]
    private static partial Regex NoHost();

    [GeneratedRegex("^([a-z][a-z0-9+.-]*://|tcp:(?=.+:))", RegexOptions.IgnoreCase)]
    private static partial Regex Scheme();

    [GeneratedRegex(@"^(\[[^\]]+\]|[^:=,/\s\[\]]+):[0-9]+$")]
    private static partial Regex HostAndPort();
}
