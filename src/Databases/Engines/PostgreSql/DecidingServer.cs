using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// Chooses the statements that insert a decision. The session's settings must not weaken the decision's commit. Most of
/// that check concerns synchronous standbys, and costs more to parse and plan than the insert. So each decision also
/// reads whether the server has such standbys. If it has none, the next decision leaves that part of the check out.
/// </summary>
internal sealed class DecidingServer
{
    private const string Savepoint = $"SAVEPOINT {DecisionTable.Savepoint}";
    private const string ShowStandbys = "SHOW synchronous_standby_names";

    private const string ShowSenders = $"SELECT {PostgreSqlStandbys.Names}, {PostgreSqlStandbys.Senders}";

    /// <summary>Without standbys, every level but "off" has the same effect: it flushes the local WAL.</summary>
    private const string Flush = "SET LOCAL synchronous_commit = on";

    private const string ShortHead = "INSERT INTO ccr.decisions (action, committed) VALUES (", ShortTail = ", true)";
    private const string FullHead = "INSERT INTO ccr.decisions (action, committed, forced) VALUES (";
    private const string FullTail = $", true, {PostgreSqlStandbys.Forced})";

    private volatile bool _hasNoStandbys;

    /// <summary>
    /// The row of one decision and its COMMIT, in one round trip. If the application has ended the transaction,
    /// SAVEPOINT fails, and nothing is decided.
    /// </summary>
    internal readonly struct Commit
    {
        private readonly DbConnection _connection;
        private readonly CommitSender _sender;
        private readonly bool _isShort, _isKept, _readsSenders, _pins;

        /// <summary>Null if the standbys are not read.</summary>
        private readonly DecidingServer? _server;

        public Commit(DecidingServer? server, DbConnection connection, DriverUse use)
        {
            (_connection, _isKept) = (connection, use.KeepsStatements && connection.CanCreateBatch);
            (_readsSenders, _pins) = (use.ReadsSenders, use.Pins);
            _server = _isKept || !connection.CanCreateBatch ? null : server;
            _isShort = _server is { _hasNoStandbys: true };
            _sender = !_isKept && NpgsqlSession.Of(connection) is { } direct ? direct : new CommandSender();
        }

        /// <inheritdoc cref="OnePhaseResult.Senders"/>
        public string? Senders => _readsSenders ? _sender.Values[1] : null;

        public ValueTask RunAsync(Guid action, CancellationToken cancel)
        {
            ReadOnlySpan<CommitStatement> statements =
            [
                new(_readsSenders ? ShowSenders : null) { HasRow = _readsSenders },
                Savepoint,
                _isShort ? Flush : null,
                new(_server is null || _readsSenders ? null : ShowStandbys) { HasRow = true },
                _isKept ? new($"{FullHead}$1{FullTail}") { Parameter = action }
                    : new(_isShort ? ShortHead : FullHead, action.ToString(), _isShort ? ShortTail : FullTail),
                "COMMIT",
                _pins ? "BEGIN" : null,
            ];
            return _sender.SendAsync(_connection, statements, oneByOne: false, new(Blocks: false, _isKept), cancel);
        }

        /// <summary>
        /// Records whether the server has standbys. Call it also after a failure, which a new standby may have caused.
        /// Returns true if the server may just have got standbys. The session's settings may then have kept the commit
        /// from waiting for them.
        /// </summary>
        public bool Finish()
        {
            bool hasNoStandbys = _server is not null && _sender.Values is ["", ..];
            _server?._hasNoStandbys = hasNoStandbys;
            return _isShort && !hasNoStandbys;
        }
    }
}
