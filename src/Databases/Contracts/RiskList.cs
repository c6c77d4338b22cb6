using Ccr.Protocol;

namespace Ccr.Resources.Xa;

/// <summary>The entries of the setting Ccr:AcceptedRisks. Each one waives a refusal or a wait.</summary>
internal sealed class RiskList
{
    public const string Setting = "Ccr:AcceptedRisks";

    private const string Standby = "standby-never-promoted:";
    private const string Database = "disposable-database:";
    private const string Etcd = "etcd-without-tls";
    private const string Unrecovered = "commits-without-recovery";

    private readonly string[] _entries;

    private RiskList(string[] entries) => _entries = entries;

    public static RiskList None { get; } = new([]);

    public static string HowToAcceptEtcd => HowToAccept(Etcd);

    public static string HowToAcceptUnrecovered => HowToAccept(Unrecovered);

    public bool HasCommitsWithoutRecovery => _entries.Contains(Unrecovered, StringComparer.OrdinalIgnoreCase);

    public bool HasEtcdWithoutTls => _entries.Contains(Etcd, StringComparer.OrdinalIgnoreCase);

    /// <summary>The error for the first entry that has no valid form. Null if there is none.</summary>
    public string? Complaint => _entries.FirstOrDefault(entry => !IsValid(entry)) is { } unknown
        ? $"{Setting} has the unknown entry '{Printable.Of(unknown)}': write {Unrecovered}, {Standby}NAME, "
            + $"{Database}NAME or {Etcd}."
        : null;

    /// <summary>Reads entries that commas separate. <see cref="Complaint"/> says whether they are valid.</summary>
    public static RiskList Of(string? text) =>
        new($"{text}".Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries));

    /// <summary>The remedy for a message, as a clause that begins with a verb.</summary>
    public static string HowToAcceptStandby(string name) => HowToAccept(Standby + name);

    /// <inheritdoc cref="HowToAcceptStandby"/>
    public static string HowToAcceptDatabase(string name) => HowToAccept(Database + name);

    /// <param name="name">A standby's application_name, or the name of its replication slot.</param>
    public bool IsNeverPromoted(string? name) => Has(Standby, name);

    /// <param name="name">The name under which the database was added.</param>
    public bool IsDisposable(string name) => Has(Database, name);

    public override string ToString() => string.Join(',', _entries);

    private static string HowToAccept(string entry) => $"add {entry} to the setting {Setting}";

    private static bool IsValid(string entry) => entry.Equals(Etcd, StringComparison.OrdinalIgnoreCase)
        || entry.Equals(Unrecovered, StringComparison.OrdinalIgnoreCase)
        || (NameIn(entry, Standby) ?? NameIn(entry, Database)) is [_, ..];

    private static string? NameIn(string entry, string kind) =>
        entry.StartsWith(kind, StringComparison.OrdinalIgnoreCase) ? entry[kind.Length..].Trim() : null;

    private bool Has(string kind, string? name) => name is [_, ..]
        && _entries.Any(entry => name.Equals(NameIn(entry, kind), StringComparison.OrdinalIgnoreCase));
}
