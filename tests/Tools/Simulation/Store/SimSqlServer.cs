using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Simulation.Store;

/// <summary>A database server. Ordinary events change what it says about itself, and lose nothing.</summary>
/// <param name="address">The host in connection strings.</param>
/// <param name="databases">The names of its databases.</param>
internal sealed class SimSqlServer(string address, params string[] databases) : IDisposable
{
    private int _version, _tablesVersion;

    internal string Address => address;

    internal IReadOnlyList<string> Databases => databases;

    internal string Machine { get; private set; } = $"{address}-0";

    /// <summary>Those of the log store, if it is on this server.</summary>
    internal SimTables Tables { get; private init; } = new();

    internal bool IsDown { get; private set; }

    /// <summary>A session lasts only while this number stays.</summary>
    internal int Stops { get; private set; }

    /// <summary>The store's fingerprint.</summary>
    internal string Origin => Fingerprint.Of($"{IdentityOf("orders")}/{_tablesVersion}", Machine, address);

    internal string IdentityOf(string database) => $"{database}/{_version}";

    internal void Stop()
    {
        (IsDown, Stops) = (true, Stops + 1);
        Tables.Sessions.Clear();
    }

    internal void Start() => IsDown = false;

    /// <summary>A standby takes its address.</summary>
    internal void Promote() => (Machine, _tablesVersion) = ($"{address}-{Stops}", _tablesVersion + 1);

    internal void Upgrade() => _version++;

    internal void RebuildTables() => _tablesVersion++;

    /// <summary>A copy of its files runs on that machine, at another address.</summary>
    internal SimSqlServer CloneTo(string machine) => new("staging", databases)
    {
        Machine = machine,
        Tables = Tables.Copy(),
        _version = _version,
        _tablesVersion = _tablesVersion,
    };

    public void Dispose() => Tables.Dispose();
}
