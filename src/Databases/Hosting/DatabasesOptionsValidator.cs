using System.Text;
using Ccr.CcrManager;
using Ccr.Client.Settings;
using Ccr.Protocol;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Ccr.Resources.Databases;

/// <summary>
/// Complains about settings that nobody would read: a misspelt kind would have a MySQL served as a PostgreSQL.
/// </summary>
internal sealed class DatabasesOptionsValidator(IConfiguration configuration) : IValidateOptions<DatabasesOptions>
{
    private static readonly string[] OfOne = [.. ManagerSettings.Shape.Keys!["Databases"].Entry!.Keys!.Keys];

    // An embedded manager's own settings stand in the same section.
    private static readonly string[] OfAll =
    [
        nameof(DatabasesOptions.Databases), nameof(DatabasesOptions.ScanIntervalMs),
        nameof(DatabasesOptions.BranchesExpected), nameof(DatabasesOptions.FailoversLoseNothingIn),
        nameof(DatabasesOptions.AcceptedRisks),
        .. typeof(CcrManagerOptions).GetProperties().Select(property => property.Name),
    ];

    private static readonly string[] OnlyOfNodes =
    [
        nameof(CcrManagerOptions.Node), nameof(CcrManagerOptions.Data), nameof(DatabaseOptions.Driver),
        nameof(DatabaseOptions.Path),
    ];

    /// <summary>Settings of the same section that somebody else reads.</summary>
    public IReadOnlyList<string> Others { get; init; } = [];

    /// <summary>AddCcr rejects a node's settings and a missing connection string with its own advice.</summary>
    public bool IsOfApplication { get; init; }

    public ValidateOptionsResult Validate(string? name, DatabasesOptions options)
    {
        string[] failures = [.. Unknown(), .. Wrong(options)];
        return failures.Length == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(failures);
    }

    private IEnumerable<string> Unknown()
    {
        IConfigurationSection all = configuration.GetSection(DatabasesOptions.Section);
        IConfigurationSection databases = all.GetSection(nameof(DatabasesOptions.Databases));
        string[] known = [.. Others, .. OfAll];
        foreach (IConfigurationSection setting in all.GetChildren().Where(one => !IsOf(known, one.Key)))
        {
            yield return SettingShape.NoSetting(setting.Path, Offered(known));
        }

        foreach (IConfigurationSection one in databases.GetChildren())
        {
            if (!string.IsNullOrEmpty(one.Value))
            {
                yield return $"{one.Path} is a string: write the database's settings there, {{ \"Kind\": "
                    + "\"postgresql\", \"Connection\": \"...\" }.";
            }

            if (one.Key == "0" && one["Name"] is not null)
            {
                yield return $"{databases.Path} is a list: write each database under its name, "
                    + "{ \"NAME\": { \"Kind\": \"postgresql\", \"Connection\": \"...\" } }.";
            }

            foreach (IConfigurationSection setting in one.GetChildren().Where(s => !IsOf(OfOne, s.Key)))
            {
                yield return SettingShape.NoSetting(setting.Path, Offered(OfOne));
            }
        }
    }

    private string[] Offered(string[] names) => IsOfApplication ? [.. names.Except(OnlyOfNodes)] : names;

    private IEnumerable<string> Wrong(DatabasesOptions options)
    {
        foreach ((string name, DatabaseOptions one) in options.Databases)
        {
            string place = $"{DatabasesOptions.Section}:{nameof(DatabasesOptions.Databases)}:{name}";
            if (string.IsNullOrWhiteSpace(name) || Encoding.UTF8.GetByteCount(name) > Limits.ServerNameOctetsMax)
            {
                yield return $"{place}: a database's name must have 1 to {Limits.ServerNameOctetsMax} bytes.";
            }

            if (options.Kinds.Find(one.Kind) is null)
            {
                yield return $"{place}: {options.Kinds.NoSuchKind(one.Kind, IsOfApplication)}";
            }

            if (string.IsNullOrWhiteSpace(one.Connection) && !IsOfApplication)
            {
                yield return $"{place} has no {nameof(one.Connection)}: write the driver's connection string there.";
            }
        }

        if (options.ScanIntervalMs is 0 or < Timeout.Infinite)
        {
            yield return $"{nameof(options.ScanIntervalMs)} is {options.ScanIntervalMs}: write the milliseconds "
                + "between two scans, or -1 to disable periodic scans.";
        }

        if (options.Risks().Complaint is { } complaint)
        {
            yield return complaint;
        }

        if (options.BranchesExpected < 1)
        {
            yield return $"{nameof(options.BranchesExpected)} is {options.BranchesExpected}: write how many branches "
                + "may be prepared at a time, at least 1.";
        }
    }

    private static bool IsOf(string[] words, string key) => words.Contains(key, StringComparer.OrdinalIgnoreCase);
}
