using System.Buffers.Binary;
using System.Text;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar;

/// <content>
/// Queries, prepared statements and portals. The connection keeps its prepared statements, and the session gets one
/// again when a message needs it. A statement that is not for the server exists only here.
/// </content>
internal sealed partial class SessionMachine
{
    private readonly StatementTable _statements = new();

    /// <summary>The portals and cursors that end with the connection's own or implicit transaction.</summary>
    private readonly Dictionary<string, SqlStatement> _portals = [];

    /// <summary>The parameters of a Bind message, as far as they were inspected.</summary>
    private static List<SqlOperand> ParametersOf(ReadOnlySpan<byte> rest)
    {
        List<SqlOperand> values = [];
        int formats = rest.Length < sizeof(short) ? 0 : BinaryPrimitives.ReadUInt16BigEndian(rest);
        rest = rest[Math.Min(rest.Length, (formats + 2) * sizeof(short))..];
        while (rest.Length >= sizeof(int) && BinaryPrimitives.ReadInt32BigEndian(rest) is int length
            && length <= rest.Length - sizeof(int))
        {
            ReadOnlySpan<byte> value = rest.Slice(sizeof(int), Math.Max(0, length));
            values.Add(length < 0 ? new(IsNull: true) : new(Encoding.Latin1.GetString(value)));
            rest = rest[(sizeof(int) + value.Length)..];
        }

        return values;
    }

    private SqlStatement Classify(string sql)
    {
        SqlStatement statement = SqlStatement.Of(sql, HasStandardStrings);

        // A function in a pipeline may have changed what a backslash means. The server reports that later.
        bool isInDoubt = (AwaitsServer || !_isSynced) && sql.Contains('\\', StringComparison.Ordinal);
        return isInDoubt && !IsHome && statement.IsForServer
            && SqlStatement.Of(sql, !HasStandardStrings) is { IsForServer: false } other
                ? other
                : statement;
    }

    /// <summary>Returns true if the message cannot be handled now, or at all.</summary>
    private bool IsHeldBack(SqlStatement statement, bool needsQuiet)
    {
        if (IsHome)
        {
            return needsQuiet && MustWait();
        }

        if (statement.Kind == SqlKind.Rejected)
        {
            RefuseInOrder(statement.Code, statement.Text);
            return true;
        }

        return IsBlocked(statement) || (needsQuiet && MustWait());
    }

    private Verdict Query(string sql, ReadOnlySpan<byte> message)
    {
        SqlStatement statement = Classify(sql);
        if (IsWithoutSession(statement))
        {
            return QueryWithoutSession(statement);
        }

        // Nothing may follow a COPY before its data, so a script releases its savepoint.
        bool passes = statement.IsPlain && !MustEndImplicitTransaction
            && (IsInOwnTransaction || statement.Kind != SqlKind.Copy);
        if (IsHeldBack(statement, needsQuiet: !passes || _own.IsImplicit))
        {
            return Verdict.Wait;
        }

        // A query destroys the unnamed statement and the unnamed portal.
        _portals.Remove("");
        if (passes)
        {
            _exchange = default;
            _session.Note(statement);
            return PassQuery(statement, message);
        }

        _statements.Set("", null);
        Run(RunQuery(sql, statement), EndWithReady);
        return Verdict.Drop;
    }

    private Verdict PassQuery(SqlStatement statement, ReadOnlySpan<byte> message)
    {
        Request request = new(Frontend.Query, Sender.Program, Name: "") { IsWork = statement.IsWork };
        BeginImplicit();
        if (!_own.IsImplicit)
        {
            return Pass(request);
        }

        Expect(request with { Sender = Sender.Part });
        ToServer.Write(message);
        ReleaseImplicit(Sender.Sidecar);
        Send(new(Frontend.Sync, Sender.Program));
        return Verdict.Drop;
    }

    private bool IsWithoutSession(SqlStatement statement) =>
        IsDetached || (statement.Kind == SqlKind.Join && _home is not null);

    private Verdict QueryWithoutSession(SqlStatement statement)
    {
        if (MustWait())
        {
            return Verdict.Wait;
        }

        RunWithoutSession(statement, isQuery: true);
        return Verdict.Drop;
    }

    private Verdict Parse(string name, string sql, ReadOnlySpan<byte> body)
    {
        SqlStatement statement = Classify(sql);
        statement = statement.Kind == SqlKind.Several ? SqlStatement.Plain : statement; // the server rejects it
        bool isTaken = name != "" && _statements[name] is not null;
        if (IsHeldBack(statement, needsQuiet: !Passes(statement)))
        {
            return Verdict.Wait;
        }

        if (name != "" && _statements.Count + _portals.Count >= SidecarLimits.Names)
        {
            return RefuseTooMany();
        }

        _exchange.IsIncomplete |= !IsWithoutSession(statement);
        PreparedStatement prepared = new(statement, body.ToArray());
        if (!Passes(statement) && !(isTaken && HasTurn))
        {
            _statements.Set(name, prepared);
            ToProgram.Add(Backend.ParseComplete);
            return Verdict.Drop;
        }

        BeginImplicit();
        if (name != "")
        {
            Provide(name, needsDefinition: false); // the server rejects a name that is taken
        }

        if (!Passes(statement))
        {
            Send(new(Frontend.Parse, Sender.Own), $"{name}\0\0\0\0");
            return Verdict.Drop;
        }

        ProvideExecuted(statement);
        _session.Note(statement);
        return Pass(new(Frontend.Parse, Sender.Program, name, prepared));
    }

    private Verdict Bind(string portal, string name, ReadOnlySpan<byte> rest)
    {
        SqlStatement statement = _statements[name]?.Meaning ?? SqlStatement.Plain;
        if (IsHeldBack(statement, needsQuiet: !Passes(statement)))
        {
            return Verdict.Wait;
        }

        if (_statements.Count + _portals.Count > SidecarLimits.Names)
        {
            return RefuseTooMany();
        }

        _exchange = IsWithoutSession(statement) ? _exchange : _exchange with { IsIncomplete = true, HasBound = true };
        _portals[portal] = statement is { Effects.Changes.Count: > 0, Kind: not SqlKind.Prepare }
            ? statement with { Effects = statement.Effects.With(ParametersOf(rest)) }
            : statement;
        if (!Passes(statement))
        {
            ToProgram.Add(Backend.BindComplete);
            return Verdict.Drop;
        }

        BeginImplicit();
        ProvideExecuted(statement);
        Provide(name, needsDefinition: true);
        _session.Note(statement);
        return Pass(new(Frontend.Bind, Sender.Program));
    }

    private Verdict RefuseTooMany() => RefuseInOrder(
        LimitCode, $"A connection may have {SidecarLimits.Names} prepared statements and portals. Close some.");

    private Verdict Execute(string portal, ReadOnlySpan<byte> message)
    {
        SqlStatement statement = _portals.GetValueOrDefault(portal, SqlStatement.Plain);
        bool passes = IsHome ? Passes(statement) : statement.IsPlain;
        if (!passes && MustWait())
        {
            return Verdict.Wait;
        }

        if (IsWithoutSession(statement))
        {
            RunWithoutSession(statement, isQuery: false);
            return Verdict.Drop;
        }

        _exchange = new(IsIncomplete: false, HasBound: true, _exchange.HasExecuted || passes);
        if (!passes)
        {
            Run(RunPortal(message.ToArray(), statement), static _ => { });
            return Verdict.Drop;
        }

        BeginImplicit();
        ProvideNamed(statement);
        Expect(new(Frontend.Execute, Sender.Program)
        {
            IsWork = statement.IsWork,
            Notes = statement.IsPlain ? null : new([statement]),
        });
        if (statement.Kind != SqlKind.Copy)
        {
            return Verdict.Pass;
        }

        // The next message waits until the server has shown whether the COPY takes data.
        ToServer.Write(message);
        MustWait();
        return Verdict.Drop;
    }

    /// <summary>Handles Describe and Close of a prepared statement.</summary>
    private Verdict OfStatement(char type, string name)
    {
        if (HasTurn && Passes(_statements[name]?.Meaning ?? SqlStatement.Plain))
        {
            if (type == Frontend.Describe)
            {
                BeginImplicit();
                ProvideExecuted(_statements[name]?.Meaning);
                Provide(name, needsDefinition: true);
            }

            return Pass(new(type, Sender.Program, type == Frontend.Close ? name : null));
        }

        if (MustWait())
        {
            return Verdict.Wait;
        }

        if (type == Frontend.Close)
        {
            _statements.Set(name, null);
        }
        else
        {
            ToProgram.Add(Backend.ParameterDescription, "\0\0");
        }

        ToProgram.Add(type == Frontend.Close ? Backend.CloseComplete : Backend.NoData);
        return Verdict.Drop;
    }

    /// <summary>Handles Describe and Close of a portal.</summary>
    private Verdict OfPortal(char type, string name)
    {
        if (!HasTurn && _heldCursors.Contains(name))
        {
            return AskForTurn();
        }

        bool passes = HasTurn && Passes(_portals.GetValueOrDefault(name, SqlStatement.Plain))
            && !(type == Frontend.Close && IsCursorOfOther(name));
        if (!passes && MustWait())
        {
            return Verdict.Wait;
        }

        if (type == Frontend.Close)
        {
            ForgetCursor(name);
        }
        else if (passes)
        {
            BeginImplicit();
        }

        if (passes)
        {
            return Pass(new(type, Sender.Program));
        }

        ToProgram.Add(type == Frontend.Close ? Backend.CloseComplete : Backend.NoData);
        return Verdict.Drop;
    }

    private static string? NameOfPrepared(SqlStatement statement) =>
        statement is { Kind: SqlKind.Prepare or SqlKind.Execute or SqlKind.Deallocate, Name: [_, ..] name }
            ? name
            : null;

    private void ProvideNamed(SqlStatement statement)
    {
        if (NameOfPrepared(statement) is { } name)
        {
            Provide(name, needsDefinition: statement.Kind == SqlKind.Execute);
        }
    }

    /// <summary>Already Parse and Bind of an EXECUTE look for its statement, to see whether it returns rows.</summary>
    private void ProvideExecuted(SqlStatement? statement)
    {
        if (statement is { Kind: SqlKind.Execute, Name: [_, ..] name })
        {
            Provide(name, needsDefinition: true);
        }
    }

    /// <summary>Makes a name in the session stand for what it stands for in the connection.</summary>
    /// <param name="name">The name of a prepared statement.</param>
    /// <param name="needsDefinition">False if only the name counts. An empty statement cannot fail.</param>
    private void Provide(string name, bool needsDefinition)
    {
        (PreparedStatement? wanted, PreparedStatement? present) = (_statements[name], _session.Statements[name]);
        if (present == wanted)
        {
            return;
        }

        if (present is not null)
        {
            Send(new(Frontend.Close, Sender.Own, name), $"{Frontend.Statement}{name}\0");
        }

        if (wanted is null)
        {
            return;
        }

        if (!needsDefinition || !Passes(wanted.Meaning))
        {
            Send(new(Frontend.Parse, Sender.Own, name, PreparedStatement.Foreign), $"{name}\0\0\0\0");
        }
        else if (wanted.IsSql)
        {
            AddStatement(Encoding.Latin1.GetString(wanted.Definition), new(Frontend.Execute, Sender.Own, name, wanted));
        }
        else
        {
            Expect(new(Frontend.Parse, Sender.Own, name, wanted));
            ToServer.Add(Frontend.Parse, wanted.Definition);
        }
    }
}
