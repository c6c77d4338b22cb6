namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>The messages for prepared statements and portals, and the Sync that ends their exchange.</summary>
internal sealed class ExtendedProtocol(
    Stay stay, Pipeline pipeline, Scripts scripts, RoutineWatch watch, PreparedStatements prepared, Cursors cursors,
    OwnTransaction own, Turns turns, StatementScripts statements, Moves moves)
{
    private int Names => prepared.Table.Count + cursors.Portals.Count;

    public Verdict Parse(string name, string sql, ReadOnlySpan<byte> body)
    {
        SqlStatement statement = prepared.Classify(sql);
        statement = statement.Kind == SqlKind.Several ? SqlStatement.Plain : statement; // the server rejects it
        bool isTaken = name != "" && prepared.Table[name] is not null;
        if (IsHeldBack(statement))
        {
            return Verdict.Wait;
        }

        if (name != "" && Names >= SidecarLimits.Names)
        {
            return RefuseTooMany();
        }

        pipeline.IsIncomplete |= !moves.Answers(statement);
        PreparedStatement definition = new(statement, body.ToArray());
        if (!prepared.Passes(statement) && !(isTaken && stay.HasTurn))
        {
            prepared.Table.Set(name, definition);
            stay.ToProgram.Add(Backend.ParseComplete);
            return Verdict.Drop;
        }

        own.BeginImplicit();
        if (name != "")
        {
            prepared.Provide(name, needsDefinition: false); // the server rejects a name that is taken
        }

        if (!prepared.Passes(statement))
        {
            pipeline.Send(new(Frontend.Parse, Sender.Own), $"{name}\0\0\0\0");
            return Verdict.Drop;
        }

        prepared.ProvideExecuted(statement);
        stay.Session.Note(statement);
        return pipeline.Pass(new(Frontend.Parse, Sender.Program, name, definition));
    }

    public Verdict Bind(string portal, string name, ReadOnlySpan<byte> rest)
    {
        SqlStatement statement = prepared.Table[name]?.Meaning ?? SqlStatement.Plain;
        if (IsHeldBack(statement))
        {
            return Verdict.Wait;
        }

        if (Names > SidecarLimits.Names)
        {
            return RefuseTooMany();
        }

        if (!moves.Answers(statement))
        {
            pipeline.IsIncomplete = pipeline.HasBound = true;
        }

        cursors.Portals[portal] = statement is { Effects.IsEmpty: false, Kind: not SqlKind.Prepare }
            ? statement with { Effects = statement.Effects.With(BoundParameters.Of(prepared.Table[name]!, rest)) }
            : statement;
        if (!prepared.Passes(statement))
        {
            stay.ToProgram.Add(Backend.BindComplete);
            return Verdict.Drop;
        }

        own.BeginImplicit();
        prepared.ProvideExecuted(statement);
        prepared.Provide(name, needsDefinition: true);
        stay.Session.Note(statement);
        return pipeline.Pass(new(Frontend.Bind, Sender.Program));
    }

    public Verdict Execute(string portal, ReadOnlySpan<byte> message)
    {
        SqlStatement statement = cursors.Portals.GetValueOrDefault(portal, SqlStatement.Plain);
        if (moves.Answers(statement))
        {
            return moves.Run(statement, MoveBy.Execute);
        }

        bool passes = stay.IsHome || (statement.IsPlain && !watch.Concerns(statement));
        if (!passes && pipeline.MustWait())
        {
            return Verdict.Wait;
        }

        (pipeline.IsIncomplete, pipeline.HasBound) = (false, true);
        pipeline.HasExecuted |= passes;
        if (!passes)
        {
            scripts.Run(statements.RunPortal(message.ToArray(), statement));
            return Verdict.Drop;
        }

        Announce(statement);
        if (statement.Kind != SqlKind.Copy)
        {
            return Verdict.Pass;
        }

        // The next message waits until the server has shown whether the COPY takes data.
        pipeline.ToServer.Write(message);
        pipeline.MustWait();
        return Verdict.Drop;
    }

    /// <summary>Handles Describe and Close of a prepared statement.</summary>
    public Verdict OfStatement(char type, string name)
    {
        SqlStatement statement = prepared.Table[name]?.Meaning ?? SqlStatement.Plain;
        if (stay.HasTurn && prepared.Passes(statement))
        {
            if (type == Frontend.Describe)
            {
                own.BeginImplicit();
                prepared.ProvideExecuted(statement);
                prepared.Provide(name, needsDefinition: true);
            }

            return pipeline.Pass(new(type, Sender.Program, type == Frontend.Close ? name : null));
        }

        if (pipeline.MustWait())
        {
            return Verdict.Wait;
        }

        if (type == Frontend.Close)
        {
            prepared.Table.Set(name, null);
        }
        else
        {
            stay.ToProgram.Add(Backend.ParameterDescription, "\0\0");
        }

        stay.ToProgram.Add(type == Frontend.Close ? Backend.CloseComplete : Backend.NoData);
        return Verdict.Drop;
    }

    /// <summary>Handles Describe and Close of a portal.</summary>
    public Verdict OfPortal(char type, string name)
    {
        if (!stay.HasTurn && cursors.IsHeld(name))
        {
            return stay.AskForTurn();
        }

        bool passes = stay.HasTurn && prepared.Passes(cursors.Portals.GetValueOrDefault(name, SqlStatement.Plain))
            && !(type == Frontend.Close && cursors.IsOfOther(name));
        if (!passes && pipeline.MustWait())
        {
            return Verdict.Wait;
        }

        if (type == Frontend.Close)
        {
            cursors.Forget(name);
        }
        else if (passes)
        {
            own.BeginImplicit();
        }

        if (passes)
        {
            return pipeline.Pass(new(type, Sender.Program));
        }

        stay.ToProgram.Add(type == Frontend.Close ? Backend.CloseComplete : Backend.NoData);
        return Verdict.Drop;
    }

    public Verdict Sync()
    {
        bool releases = own.IsImplicit && !pipeline.Skips, commits = releases && own.NeedsCommit;
        if (commits && pipeline.MustWait())
        {
            return Verdict.Wait;
        }

        pipeline.EndExchange();
        if (commits)
        {
            scripts.Run(own.Commit(), own.EndWithReady);
        }
        else if (pipeline.AwaitsServer || !pipeline.IsSynced || (releases && watch.IsDue))
        {
            if (releases)
            {
                own.ReleaseImplicit(Sender.Own);
            }

            pipeline.Holds |= own.IsImplicit;
            return pipeline.Pass(new(Frontend.Sync, Sender.Program));
        }
        else
        {
            own.AddReady();
        }

        return Verdict.Drop;
    }

    /// <summary>Does what precedes an Execute that is passed on.</summary>
    private void Announce(SqlStatement statement)
    {
        if (stay.IsHome)
        {
            stay.Driver.Home!.NoteSent(statement);
            prepared.ProvideNamed(statement);
        }
        else
        {
            own.Note(statement);
            watch.Prepare(statement);
        }

        pipeline.Expect(new(Frontend.Execute, Sender.Program)
        {
            IsWork = statement.IsWork,
            Notes = statement.IsPlain ? null : new([statement]),
        });
    }

    /// <summary>Returns true if the message cannot be handled now, or at all.</summary>
    private bool IsHeldBack(SqlStatement statement)
    {
        if (!stay.IsHome && statement.Kind == SqlKind.Rejected)
        {
            pipeline.RefuseInOrder(statement.Code, statement.Text);
            return true;
        }

        return (!stay.IsHome && turns.IsBlocked(statement)) || (!prepared.Passes(statement) && pipeline.MustWait());
    }

    private Verdict RefuseTooMany() => pipeline.RefuseInOrder(
        Stay.LimitCode, $"A connection may have {SidecarLimits.Names} prepared statements and portals. Close some.");
}
