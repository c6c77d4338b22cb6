using Ccr.Databases.Branches.Sharing;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Resources.Xa;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>The settings of a branch's writes whose deferred triggers have not run yet.</summary>
internal sealed class WriteSettings
{
    private CommitEffects _mode;

    /// <summary>Those of the first such write, or null.</summary>
    public OwnSettings<string>? First { get; private set; }

    /// <summary>A setting in which the writes differ, or null.</summary>
    public string? Conflict { get; private set; }

    /// <summary>True once the program has deferred triggers that are not deferred by default.</summary>
    public bool AreAllDeferred { get; private set; }

    /// <summary>A setting in which they differ, or null. A local value is unknown, so it differs from any.</summary>
    public static string? Difference(OwnSettings<string> one, OwnSettings<string> other) =>
        ReferenceEquals(one, other) ? null : one.Values.Keys.Union(other.Values.Keys)
            .Where(name => one[name] != other[name]).Concat(one.Locals.Keys).Concat(other.Locals.Keys)
            .FirstOrDefault(Matters);

    public static bool Matters(string name) =>
        name != SettingSql.ClientEncoding && PostgreSqlSettings.Instance.AffectsResults(name);

    /// <summary>Call it before the server gets a statement of a connection with these settings.</summary>
    public void Note(SqlStatement statement, OwnSettings<string> settings)
    {
        if (statement.Commit.HasFlag(CommitEffects.DefersTriggers))
        {
            (_mode, AreAllDeferred) = (CommitEffects.DefersTriggers, true);
        }

        bool runsTriggers = statement.Commit == CommitEffects.RunsTriggers;
        if (runsTriggers || (statement.MayWrite && _mode != CommitEffects.RunsTriggers))
        {
            Conflict ??= Difference(First ??= settings, settings);
        }

        if (runsTriggers)
        {
            (_mode, First) = (CommitEffects.RunsTriggers, null);
        }
    }

    public void Clear() => (First, Conflict) = (null, null);
}
