using System.Data.Common;
using System.Globalization;

namespace Ccr.Client.Settings;

/// <summary>Translates those parameters of libpq whose form in Npgsql depends on other parameters.</summary>
internal static class LibpqSettings
{
    public const string Target = "Target Session Attributes";

    /// <summary>The default TCP keepalive time of Linux and Windows.</summary>
    private const int IdleSeconds = 7_200;

    public static void Translate(DbConnectionStringBuilder settings)
    {
        string[] hosts = $"{settings["Host"]}".Split(',');
        TranslatePorts(settings, hosts);
        TranslateKeepalives(settings, hosts);

        // Npgsql accepts a target only with several hosts. With one host there is no choice, and Ccr rejects a standby
        // itself.
        if (hosts.Length == 1 && settings.TryGetValue(Target, out object? target)
            && !"any".Equals($"{target}", StringComparison.OrdinalIgnoreCase))
        {
            if (target is not ("read-write" or "primary" or "prefer-primary" or "prefer-standby"))
            {
                throw new ArgumentException("Ccr needs a primary server: write target_session_attrs=read-write.");
            }

            settings.Remove(Target);
        }
    }

    private static void TranslatePorts(DbConnectionStringBuilder settings, string[] hosts)
    {
        if (!settings.TryGetValue("Port", out object? list) || $"{list}".Split(',') is not [_, _, ..] ports)
        {
            return;
        }

        if (ports.Length != hosts.Length || !ports.All(port => port.Trim().All(char.IsAsciiDigit)))
        {
            throw new ArgumentException("Its ports do not match its hosts: write one number, or one for each host.");
        }

        settings.Remove("Port");
        settings["Host"] = string.Join(',', hosts.Zip(ports, (host, port) => port.Length == 0 ? host
            : host.Contains(':', StringComparison.Ordinal) && !DriverKeywords.IsSocket(host) ? $"[{host}]:{port}"
            : $"{host}:{port}"));
    }

    private static void TranslateKeepalives(DbConnectionStringBuilder settings, string[] hosts)
    {
        int? enabled = Take(settings, "keepalives"), idle = Take(settings, "keepalives_idle");
        int? interval = Take(settings, "keepalives_interval");
        int? count = Take(settings, "keepalives_count"); // Npgsql leaves the count to the system

        // libpq ignores all of them for a Unix socket, on which Npgsql would fail to set them.
        if ((enabled ?? idle ?? interval ?? count) is null || enabled == 0 || hosts.Any(DriverKeywords.IsSocket))
        {
            return;
        }

        settings["TCP Keepalive"] = true;
        if (idle > 0 || interval > 0)
        {
            settings["TCP Keepalive Time"] = idle > 0 ? idle : IdleSeconds; // Npgsql needs it for an interval
        }

        if (interval > 0)
        {
            settings["TCP Keepalive Interval"] = interval;
        }
    }

    private static int? Take(DbConnectionStringBuilder settings, string name) =>
        !settings.TryGetValue(name, out object? value) || !settings.Remove(name) || value is "" ? null
        : int.TryParse($"{value}", CultureInfo.InvariantCulture, out int number) ? number
        : throw new ArgumentException($"Its parameter {name} must be a whole number.");
}
