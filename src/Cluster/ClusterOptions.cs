using System.Globalization;
using Ccr.Client.Settings;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Configuration;

namespace Ccr.Clustering;

/// <summary>How to reach a cluster's etcd: the configuration section "Cluster".</summary>
public sealed class ClusterOptions
{
    internal const string Section = "Cluster";

    /// <summary>With its default election timeout, etcd grants no shorter lease.</summary>
    private const int LeaseMsMin = 2_000, LeaseMsMax = 600_000;

    private const int EtcdPort = 2379;
    private const int FileBytesMax = 16 << 20;

    /// <summary>The client URLs of etcd's members.</summary>
    public IList<string> Etcd { get; set; } = [];

    /// <summary>The cluster's name. Its keys begin with <c>/ccr/NAME/</c>.</summary>
    public string Name { get; set; } = "default";

    /// <summary>A PEM file with the authorities of etcd's certificates. By default, those of the system.</summary>
    public string? CaFile { get; set; }

    /// <summary>A PEM file with the client certificate. It is read again for each connection.</summary>
    public string? CertificateFile { get; set; }

    /// <summary>A PEM file with the certificate's key. By default, the certificate's own file.</summary>
    public string? KeyFile { get; set; }

    /// <summary>An etcd user with <c>readwrite</c> on the keys of the cluster.</summary>
    public string? User { get; set; }

    /// <summary>The password of that user.</summary>
    public string? Password { get; set; }

    /// <summary>How long a node may be silent before a takeover, from 2 s to 10 min.</summary>
    public int LeaseMs { get; set; } = 5_000;

    /// <summary>
    /// The ports for nodes that are taken over, one each, such as <c>7410-7419</c>. By default, any free port.
    /// </summary>
    public string? TakeoverPorts { get; set; }

    /// <summary>Null when the section is absent or empty. <see cref="Check"/> has to follow.</summary>
    /// <exception cref="ArgumentException">It has an unknown setting.</exception>
    internal static ClusterOptions? Read(IConfigurationSection section)
    {
        // An empty value usually comes from an unset variable. A member's manager does not start without its cluster.
        if (section.AsEnumerable().All(one => string.IsNullOrWhiteSpace(one.Value)))
        {
            return null;
        }

        // Entries may have names, as variables do. "Port" is no URL, though.
        if (section.GetSection(nameof(Etcd)).GetChildren().Any(entry => entry.GetChildren().Any()
            || (!entry.Key.All(char.IsAsciiDigit) && TypedAddress.IsNoHost(entry.Value ?? ""))))
        {
            throw new ArgumentException($"{section.Path}:Etcd takes a list of URLs: write {TypedAddress.ClusterForm}.");
        }

        SettingShape shape = SettingShape.Of(typeof(ClusterOptions)).With(SettingShape.Any, nameof(Etcd));
        SettingsReader reader = new(
            section.AsEnumerable().Where(one => one.Key != section.Path),
            (shape with { RejectsOtherKeys = true }).At(section.Path));
        if (reader.Check() is [var wrong, ..])
        {
            throw new ArgumentException(wrong);
        }

        // A single value comes from an argument or a variable, and so replaces the list of a file.
        string? urls = string.IsNullOrWhiteSpace(section.Value) ? Value(nameof(Etcd)) : section.Value;
        ClusterOptions read = new()
        {
            Etcd = urls is null ? [.. section.GetSection(nameof(Etcd)).GetChildren().Select(one => one.Value ?? "")]
                : [urls],
            CaFile = Value(nameof(CaFile)),
            CertificateFile = Value(nameof(CertificateFile)),
            KeyFile = Value(nameof(KeyFile)),
            User = Value(nameof(User)),
            Password = Value(nameof(Password)),
            TakeoverPorts = Value(nameof(TakeoverPorts)),
        };
        read.Name = Value(nameof(Name)) ?? read.Name;
        read.LeaseMs = Value(nameof(LeaseMs)) is { } ms ? int.Parse(ms, CultureInfo.InvariantCulture) : read.LeaseMs;
        return read;

        string? Value(string key) => reader.Values.GetValueOrDefault($"{section.Path}:{key}") is [_, ..] it ? it : null;
    }

    /// <summary>Makes URLs and paths complete. A URL's path is the cluster's name.</summary>
    /// <param name="at">The path of the section, for messages.</param>
    /// <exception cref="ArgumentException">A setting is wrong; the message says which.</exception>
    internal ClusterOptions Check(string at = Section)
    {
        (CaFile, CertificateFile, KeyFile) = (FileOf(CaFile), FileOf(CertificateFile), FileOf(KeyFile));
        Uri[] urls = [.. Etcd.SelectMany(one => one.Split([',', ' ', '\t', '\r', '\n']))
            .Where(one => one.Length > 0).Select(one => UrlOf(one, at))];
        string[] names = [.. urls.Select(url => url.AbsolutePath.Trim('/')).Append(Name.Trim())
            .Where(name => name is not ("" or "default")).Distinct()];
        Etcd = [.. urls.Select(url => $"{url.Scheme}://{url.Host}:{url.Port}").Distinct()];
        Name = names.FirstOrDefault() ?? "default";
        _ = PortRange(at);
        string? wrong =
            urls.Length == 0 ? $"The cluster has no etcd: set {at}:Etcd to URLs such as https://etcd1:2379."
            : names.Length > 1 ? $"The cluster has two names, '{names[0]}' and '{names[1]}': remove one."
            : !NodeName.TryParse(Name, out _)
                ? $"'{Name}' is not a cluster name: use 1 to 24 characters of a-z, 0-9 and '-'."
            : LeaseMs is < LeaseMsMin or > LeaseMsMax ? $"{at}:LeaseMs is {LeaseMs}: use 2s to 10min."
            : (User is null) != (Password is null) ? $"Set both {at}:User and {at}:Password, or neither."
            : KeyFile is not null && CertificateFile is null ? $"{at}:KeyFile needs {at}:CertificateFile."
            : (CaFile ?? CertificateFile) is not null && urls.Any(url => url.Scheme == "http")
                ? "The cluster has certificates, and an etcd URL begins with http: write https."
            : null;
        return wrong is null ? this : throw new ArgumentException(Printable.Of(wrong));
    }

    /// <summary>For a member of the cluster, after <see cref="Check"/>.</summary>
    /// <param name="acceptedRisks">The setting Ccr:AcceptedRisks.</param>
    /// <exception cref="ArgumentException">An etcd on another machine has no TLS, and that is not accepted.</exception>
    internal ClusterOptions RequireTls(string? acceptedRisks)
    {
        RiskList risks = RiskList.Of(acceptedRisks);
        return risks.HasEtcdWithoutTls
            || Etcd.FirstOrDefault(url => new Uri(url) is { Scheme: "http", IsLoopback: false }) is not { } plain
            ? this
            : throw new ArgumentException(risks.Complaint
                ?? $"{plain} has no TLS, so anybody on the network could change the log, and read etcd's password. "
                + $"Use https. If the network is trusted, {RiskList.HowToAcceptEtcd}.");
    }

    internal IEnumerable<int> PortRange(string at = Section)
    {
        string[] ends = (TakeoverPorts ?? "0").Split('-');
        return ends.Length <= 2 && ushort.TryParse(ends[0], out ushort first)
            && ushort.TryParse(ends[^1], out ushort last) && first <= last
                ? Enumerable.Range(first, last - first + 1)
                : throw new ArgumentException($"{at}:TakeoverPorts must be a range such as 7410-7419.");
    }

    private static string? FileOf(string? path) => string.IsNullOrWhiteSpace(path) ? null
        : new FileInfo(TypedPath.Expand(path.Trim())) switch
        {
            { Exists: false } =>
                throw new ArgumentException($"The cluster's file '{Printable.Of(path)}' does not exist."),
            { Length: > FileBytesMax } =>
                throw new ArgumentException(LimitedInput.TooLarge($"'{Printable.Of(path)}'", FileBytesMax)),
            var file => file.FullName,
        };

    private Uri UrlOf(string text, string at)
    {
        if (text.Contains('@', StringComparison.Ordinal))
        {
            throw new ArgumentException($"An etcd URL cannot have a user: set {at}:User and {at}:Password.");
        }

        string whole = text.Contains("://", StringComparison.Ordinal) ? text
            : $"{((CaFile ?? CertificateFile) is null ? "http" : "https")}://{text}";
        if (!Uri.TryCreate(whole, UriKind.Absolute, out Uri? url)
            || url is not { Scheme: "http" or "https", Query: "" }
            || TypedAddress.IsNoHost(whole.Split('/')[2].Split(':')[0]))
        {
            throw new ArgumentException($"'{Printable.Of(text)}' is not an etcd URL: write https://HOST:2379.");
        }

        bool hasPort = !url.IsDefaultPort || whole.Split('/')[2].EndsWith($":{url.Port}", StringComparison.Ordinal);
        return hasPort ? url : new UriBuilder(url) { Port = EtcdPort }.Uri;
    }
}
