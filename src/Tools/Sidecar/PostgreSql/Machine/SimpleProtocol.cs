namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>The messages that are a whole exchange: Query and FunctionCall.</summary>
internal sealed class SimpleProtocol(
    Stay stay, Pipeline pipeline, Scripts scripts, RoutineWatch watch, PreparedStatements prepared, Cursors cursors,
    OwnTransaction own, Turns turns, StatementScripts statements, Moves moves)
{
    public Verdict Query(string sql, ReadOnlySpan<byte> message)
    {
        if (stay.IsHome)
        {
            return QueryAtHome(sql);
        }

        SqlStatement statement = prepared.Classify(sql);
        if (moves.Answers(statement))
        {
            return moves.Run(statement, MoveBy.Query);
        }

        if (statement.Kind == SqlKind.Rejected)
        {
            return pipeline.RefuseInOrder(statement.Code, statement.Text);
        }

        // Messages of the sidecar around a query have a Sync, which must not end the skipping after an earlier error.
        bool isWrapped = !own.IsExplicit || watch.IsActive;
        bool passes = statement.IsPlain && !watch.Concerns(statement)
            && !(isWrapped && statement.Kind == SqlKind.Copy) // nothing may follow a COPY before its data
            && (own.IsExplicit || !(own.NeedsCommit || stay.Session.Constraints.AreChecked));
        if (turns.IsBlocked(statement) || ((!passes || (isWrapped && own.IsOpen)) && pipeline.MustWait()))
        {
            return Verdict.Wait;
        }

        // A query destroys the unnamed statement and the unnamed portal.
        cursors.Portals.Remove("");
        if (passes)
        {
            return Pass(statement, message);
        }

        // The watch must see which of several calls has changed a setting.
        if (watch.Concerns(statement) || statement.Parts.Any(one => watch.Concerns(one.Statement)))
        {
            statement = SqlStatement.Of(sql, stay.Driver.Parameters.HasStandardStrings, separatesCalls: true);
        }

        prepared.Table.Set("", null);
        scripts.Run(statements.RunQuery(sql, statement), own.EndWithReady);
        return Verdict.Drop;
    }

    /// <summary>After an error in the savepoint, the server would skip the call without a Sync before it.</summary>
    public Verdict CallFunction()
    {
        if (stay.IsHome)
        {
            stay.Driver.Home!.NoteSent(SqlStatement.Plain);
        }
        else if (!own.IsExplicit)
        {
            if (pipeline.MustWait())
            {
                return Verdict.Wait;
            }

            own.BeginImplicit();
            pipeline.Ask();
            pipeline.Holds = true;
        }

        pipeline.EndExchange();
        stay.Session.HasSnapshot = true;
        return pipeline.Pass(new(Frontend.FunctionCall, Sender.Program));
    }

    private Verdict Pass(SqlStatement statement, ReadOnlySpan<byte> message)
    {
        Request request = new(Frontend.Query, Sender.Program, Name: "") { IsWork = statement.IsWork };
        pipeline.EndExchange();
        stay.Session.Note(statement);
        own.Note(statement);
        if (!watch.Prepare(statement) && !own.IsImplicit)
        {
            return pipeline.Pass(request);
        }

        pipeline.Expect(request with { Sender = Sender.Part });
        pipeline.ToServer.Write(message);
        if (own.IsImplicit)
        {
            own.ReleaseImplicit(Sender.Sidecar);
        }

        pipeline.Send(new(Frontend.Sync, Sender.Program));
        return Verdict.Drop;
    }

    private Verdict QueryAtHome(string sql)
    {
        Queue<SqlStatement> all = SqlStatement.Each(sql, stay.Driver.Parameters.HasStandardStrings);
        if (all.Count == 1 && all.Peek() is { Kind: SqlKind.Join } join)
        {
            return moves.Run(join, MoveBy.Query);
        }

        bool lacks = all.Select(PreparedStatements.NameOf).OfType<string>().Any(prepared.Lacks);
        if (lacks && pipeline.MustWait())
        {
            return Verdict.Wait;
        }

        foreach (SqlStatement one in all)
        {
            stay.Driver.Home!.NoteSent(one);
        }

        pipeline.EndExchange();
        Request request = new(Frontend.Query, Sender.Program, Name: "") { Notes = all };
        if (!lacks)
        {
            return pipeline.Pass(request);
        }

        scripts.Run(ProvideAndSend(sql, request), own.EndWithReady);
        return Verdict.Drop;
    }

    private IEnumerable<Step> ProvideAndSend(string sql, Request request)
    {
        foreach (SqlStatement one in request.Notes!)
        {
            prepared.ProvideNamed(one);
        }

        yield return pipeline.Ask();
        pipeline.Send(request with { Sender = Sender.Part }, sql + "\0");
        yield return default;
    }
}
