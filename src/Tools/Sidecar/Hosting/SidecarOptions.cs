using System.Globalization;
using System.Net;
using System.Text;
using Ccr.Client.Settings;
using Ccr.Protocol;
using Ccr.Sidecar.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Npgsql;

namespace Ccr.Sidecar;

/// <summary>The settings of the section "Sidecar".</summary>
/// <param name="Control">The path of the control socket.</param>
/// <param name="PostgreSql">The loopback port for drivers.</param>
/// <param name="Calls">The loopback port for calls to services.</param>
/// <param name="Listen">Where callers reach the service.</param>
/// <param name="Program">The address of the service's program.</param>
/// <param name="Health">Where the probes and the metrics are.</param>
/// <param name="Replicas">The standbys for ordinary sessions.</param>
/// <param name="Messages">The database of the messages.</param>
internal sealed record SidecarOptions(
    string Control, int PostgreSql, int Calls, string? Listen, Uri? Program, string? Health,
    IReadOnlyList<ReplicaOptions> Replicas, string? Messages)
{
    public const string Section = "Sidecar";

    /// <summary>The limit of macOS, which is the lowest.</summary>
    private const int SocketPathBytes = 103;

    private static readonly string[] Names =
    [
        nameof(Control), nameof(PostgreSql), nameof(Calls), nameof(Listen), nameof(Program), nameof(Health),
        nameof(Replicas), nameof(Messages),
    ];

    private static readonly string[] NamesOfCcr = ["Application", "Databases", "ServeAs", "Services"];

    public static string DefaultControl =>
        Environment.GetEnvironmentVariable("CCR_SOCKET") is [_, ..] path ? path : "ccr.sock";

    /// <exception cref="ArgumentException">A setting is wrong. The message says what to do.</exception>
    public static SidecarOptions Read(IConfiguration all)
    {
        RequireNoMisspelledSection(all);
        IConfigurationSection section = all.GetSection(Section);
        foreach (IConfigurationSection setting in section.GetChildren())
        {
            Require(
                Names.Contains(setting.Key, StringComparer.OrdinalIgnoreCase),
                setting.Key.ToUpperInvariant() is "MYSQL" or "MARIADB" or "GRPC"
                    ? $"{setting.Path} is not supported. The sidecar has only PostgreSQL and HTTP."
                    : SettingShape.NoSetting(setting.Path, Names));
            bool isList = setting.Key.Equals(nameof(Replicas), StringComparison.OrdinalIgnoreCase);
            Require(
                isList ? string.IsNullOrEmpty(setting.Value) : !setting.GetChildren().Any(),
                $"{setting.Path} must {(isList ? "have a section for each standby" : "be a single value")}.");
        }

        string control = Text(section, nameof(Control)) ?? DefaultControl;
        Require(
            Encoding.UTF8.GetByteCount(control) <= SocketPathBytes,
            $"{Section}:Control may have {SocketPathBytes} bytes, as any path of a socket.");
        string? program = Text(section, nameof(Program));
        Uri? address = null;
        Require(
            program is null
            || (Uri.TryCreate(program, UriKind.Absolute, out address) && address.Scheme is "http" or "https"),
            $"{Section}:Program must be an address such as http://127.0.0.1:8000.");
        string? listen = Url(section, nameof(Listen));
        Require(
            listen is null || address is null || !IsSame(BindingAddress.Parse(listen), address),
            $"{Section}:Program must differ from {Section}:Listen, or the sidecar would send requests to itself.");
        return new(
            control, Port(section, nameof(PostgreSql), 5433), Port(section, nameof(Calls), 3500),
            listen, address, Url(section, nameof(Health)),
            [.. section.GetSection(nameof(Replicas)).GetChildren().Select(ReplicaOptions.Read)],
            Text(section, nameof(Messages)));
    }

    /// <summary>Checks the section "Ccr" for what a sidecar needs, and for what it cannot do.</summary>
    public void Check(CcrSetup ccr)
    {
        Require(
            (ccr.Settings.Application ?? ccr.Settings.NodeFolder) is not null,
            "Set Ccr:Application to the name of your application. Its replicas share that name, and no other has it. "
            + "See --help.");
        Require(
            ccr.Settings.ServeAs is null == Listen is null
            && (Listen is null ? Program is null || Messages is not null : Program is not null),
            $"A service needs all of Ccr:ServeAs, {Section}:Listen and {Section}:Program. For its own messages, a "
            + $"program needs only {Section}:Program and {Section}:Messages.");
        foreach (ReplicaOptions replica in Replicas)
        {
            Require(
                ccr.Databases.ContainsKey(replica.Primary),
                $"{Section}:Replicas:{replica.Name}:Primary must be a name in Ccr:Databases.");
            Require(
                !ccr.Databases.ContainsKey(replica.Name),
                $"Ccr:Databases has the name {replica.Name} too. Keep a standby only in {Section}:Replicas.");
        }

        foreach (Resources.Xa.XaDatabase database in ccr.Databases.Values)
        {
            Require(
                database.Source is NpgsqlDataSource,
                $"The database {database.Name} is not supported. The sidecar has only PostgreSQL, and no MySQL.");

            // With these, Npgsql uses a session by itself, or relies on statements that a driver can deallocate.
            Require(
                new NpgsqlConnectionStringBuilder(database.Source.ConnectionString)
                    is { KeepAlive: 0, MaxAutoPrepare: 0 },
                $"Remove Keepalive and Max Auto Prepare from the connection string of {database.Name}. "
                + "The sidecar supports Tcp Keepalive.");
        }
    }

    /// <summary>Other sections may be another program's. A short name such as "Ocr" is no sign by itself.</summary>
    private static void RequireNoMisspelledSection(IConfiguration all)
    {
        foreach (IConfigurationSection one in all.GetChildren().Where(one => one.GetChildren().Any()))
        {
            string? meant = NearestWord.Of(one.Key, [Section, "Ccr"]);
            Require(
                meant is null || meant.Equals(one.Key, StringComparison.OrdinalIgnoreCase)
                || (meant != Section && !NamesOfCcr.Any(name => one.GetSection(name).Exists())),
                $"There is no section '{one.Key}': did you mean {meant}?");
        }
    }

    private static bool IsSame(BindingAddress listen, Uri program)
    {
        static string Plain(string host) => host is "localhost" or "[::1]" ? "127.0.0.1" : host;
        return listen.Port == program.Port && (Plain(listen.Host) == Plain(program.Host)
            || (listen.Host is "*" or "+" or "0.0.0.0" or "[::]" && program.IsLoopback));
    }

    private static void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            throw new ArgumentException(otherwise);
        }
    }

    private static string? Text(IConfiguration section, string name) =>
        section[name]?.Trim() is [_, ..] text ? text : null;

    private static int Port(IConfiguration section, string name, int usual) =>
        Text(section, name) is not { } text ? usual
        : ushort.TryParse(text, CultureInfo.InvariantCulture, out ushort port) && port > 0 ? port
        : throw new ArgumentException($"{Section}:{name} must be a port of the loopback, such as {usual}.");

    /// <summary>Kestrel would listen on all interfaces for any host name that it does not know.</summary>
    private static string? Url(IConfiguration section, string name)
    {
        if (Text(section, name) is not { } url)
        {
            return null;
        }

        string form = $"{Section}:{name} must be an address such as http://127.0.0.1:8080, or http://*:8080.";
        Require(url.Split("://") is ["http" or "https", [_, ..]], form);
        BindingAddress address = BindingAddress.Parse(url);
        Require(
            address is { PathBase: "", Port: > 0 and <= ushort.MaxValue }
            && (address.Host is "*" or "+" or "localhost" || IPAddress.TryParse(address.Host, out _)),
            form);
        return url;
    }
}
