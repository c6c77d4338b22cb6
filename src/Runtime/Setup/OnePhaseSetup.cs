using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr;

/// <summary>
/// The program's one-phase databases (ADR 0035). Those with a <see cref="DecisionDialect"/> are not registered with the
/// manager, because they never have a prepared branch. The manager only queries them for decisions.
/// </summary>
internal sealed class OnePhaseSetup
{
    private readonly CcrSetup _setup;
    private readonly List<NamedDatabase> _local = [];

    /// <summary>Removes the databases with a <see cref="DecisionDialect"/> from the manager's databases.</summary>
    public OnePhaseSetup(CcrSetup setup)
    {
        _setup = setup;
        foreach ((string name, DatabaseOptions options) in setup.Recovery.Databases.ToArray())
        {
            NamedDatabase? named = setup.Code.Databases.Find(one => one.Name == name)
                ?? (setup.Recovery.Kinds.DriverOf(options.Kind) is { IsPreview: false } driver
                    ? new(name, driver, null)
                    : null);
            if (named?.Driver.Local is not null)
            {
                _local.Add(named with { Connection = options.Connection });
                setup.Recovery.Databases.Remove(name);
            }
            else if (named is { IsOnePhase: true })
            {
                setup.Recovery.NeverPrepared.Add(name);
            }
        }
    }

    /// <summary>True if the program has no other databases.</summary>
    public bool IsAll => _local.Count > 0 && _setup is { Recovery.Databases.Count: 0, Code.Tenants.Count: 0 };

    public IEnumerable<string> Complaints()
    {
        (string Use, string? Database)[] tables =
        [
            ("the log", _setup.Settings.LogDatabase), ("an outbox", _setup.Code.Outbox?.Database),
            ("an inbox", _setup.Code.Inbox?.Database),
        ];
        foreach (NamedDatabase one in _local)
        {
            if (one.Source is null && string.IsNullOrWhiteSpace(one.Connection))
            {
                yield return _setup.NoConnectionString(one.Name);
            }

            foreach ((string use, _) in tables.Where(
                table => one.Name.Equals(table.Database, StringComparison.OrdinalIgnoreCase)))
            {
                yield return $"'{one.Name}' is a {one.Driver.Product} database, which cannot hold {use}: name "
                    + "a PostgreSQL, MariaDB or MySQL database.";
            }
        }

        foreach (string name in _setup.Settings.NodeFolder is null ? []
            : _local.Where(one => !one.IsReadOnly).Select(one => one.Name).Concat(_setup.Recovery.NeverPrepared))
        {
            yield return $"'{name}' is a one-phase database, which a standalone node does not support: remove UseNode "
                + "or Ccr:NodeFolder, so that the program uses an embedded manager.";
        }
    }

    public List<XaDatabase> CreateDatabases() => _local.ConvertAll(named =>
    {
        bool decides = _setup.Settings.DatabasesDecide ?? true;
        XaDatabase made = named.Source is { } source
            ? new XaDatabase(named.Name, source, null, named.Driver.Local, _setup.Time) { SharesDecisions = decides }
            : named.Driver.Make(named.Name, named.Connection!, decides, named.MakeSource, _setup.Time);
        made.IsReadOnly = named.IsReadOnly;
        if (!made.IsReadOnly && made.Local!.ReadOnlySettingOf(made) is { } setting)
        {
            throw CcrSetup.Wrong([$"'{made.Name}' has {setting}: remove that, or add it with readOnly: true."]);
        }

        made.ReplicaWarning = made.IsReadOnly ? null : new(made.Local!, named.Name, _setup.Logger);
        made.Outcomes!.IsNeeded = decides && _setup.Recovery.Databases.Count > _setup.Recovery.NeverPrepared.Count;
        made.Outcomes.Logger = _setup.Logger;
        _setup.Recovery.OnePhase.Add(made.Outcomes);
        return made;
    });

    /// <summary>True for a data source that the application has passed, and disposes of.</summary>
    public bool IsBorrowed(XaDatabase database) => _local.Exists(one => one.Source == database.Source);
}
