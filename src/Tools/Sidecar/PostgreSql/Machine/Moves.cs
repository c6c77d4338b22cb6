namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// SET ccr_transaction moves a connection with an ordinary user between its own session and that of a branch. The
/// machine then ends, and the next one takes the connection's statements and settings over.
/// </summary>
internal sealed class Moves(
    Stay stay, Pipeline pipeline, Scripts scripts, ConnectionSettings settings, PreparedStatements prepared,
    Cursors cursors, OwnTransaction own, MoveBy arrival)
{
    /// <inheritdoc cref="SessionMachine.NextToken"/>
    public string? NextToken { get; private set; }

    /// <summary>How the program has asked for <see cref="NextToken"/>.</summary>
    public MoveBy Departure { get; private set; }

    /// <summary>True while statements wait for the outcome of a transaction whose work has ended.</summary>
    public bool IsPaused { get; set; }

    private Home? Home => stay.Driver.Home;

    public void Ask(string token, MoveBy by) => (NextToken, Departure) = (token, by);

    /// <inheritdoc cref="SessionMachine.AnswerJoin"/>
    public void Answer(string? refusal)
    {
        if (arrival != MoveBy.Sidecar && refusal is null)
        {
            stay.ToProgram.Add(Backend.CommandComplete, "SET\0");
        }
        else if (arrival != MoveBy.Sidecar)
        {
            stay.ToProgram.AddReport("ERROR", Stay.EndedCode, refusal!);
            pipeline.Skips = arrival == MoveBy.Execute;
        }

        if (refusal is not null)
        {
            stay.Stop(Stay.EndedCode, refusal);
        }

        if (arrival == MoveBy.Query)
        {
            own.AddReady();
        }
    }

    /// <summary>True for a message that needs no session, because it belongs to a join.</summary>
    public bool IsOfJoin(char type, ReadOnlySpan<byte> body)
    {
        if (Home is null || body.Length > SidecarLimits.ShortMessageBytes
            || !MessageBuffer.TryReadText(ref body, out string first))
        {
            return false;
        }

        string second = type is Frontend.Parse or Frontend.Bind && MessageBuffer.TryReadText(ref body, out string text)
            ? text
            : first;
        SqlStatement? statement = (type, first) switch
        {
            (Frontend.Query or Frontend.Parse, _)
                when stay.IsDetached || second.Contains(SettingSql.Transaction, StringComparison.OrdinalIgnoreCase) =>
                prepared.Classify(second),
            (Frontend.Bind, _) => prepared.Table[second]?.Meaning,
            (Frontend.Describe, [Frontend.Statement, .. string name]) => prepared.Table[name]?.Meaning,
            (Frontend.Describe, [Frontend.Portal, .. string name]) => cursors.Portals.GetValueOrDefault(name),
            (Frontend.Execute, _) => cursors.Portals.GetValueOrDefault(first),
            _ => null,
        };

        // A pool rolls back before it takes a connection back.
        return statement is { Kind: SqlKind.Join }
            || (stay.IsDetached && statement is { Kind: SqlKind.Rollback, Chains: false });
    }

    /// <summary>True for a statement that <see cref="Run"/> answers.</summary>
    public bool Answers(SqlStatement statement) =>
        stay.IsDetached || (statement.Kind == SqlKind.Join && Home is not null);

    /// <summary>Runs a join, or a ROLLBACK after the transaction's end.</summary>
    public Verdict Run(SqlStatement statement, MoveBy by)
    {
        if (pipeline.MustWait())
        {
            return Verdict.Wait;
        }

        if (statement.Kind != SqlKind.Join || (statement.Name == stay.Token && !stay.IsDetached))
        {
            stay.ToProgram.Add(Backend.CommandComplete, statement.Text + "\0");
            scripts.Run([], by == MoveBy.Query ? own.EndWithReady : null);
        }
        else if (!stay.IsDetached
            && (own.IsExplicit || own.StatusAtHome != Backend.Idle || (stay.IsHome && pipeline.HasExecuted)))
        {
            RefuseInsideBegin(by);
        }
        else
        {
            scripts.Run(Leave(), hasFailed =>
            {
                Ask(statement.Name!, by);
                stay.Stop(Stay.EndedCode, Attempt.NotOpen);
                if (hasFailed)
                {
                    stay.Finish(Stay.EndedCode, "The connection's settings could not be read.");
                }
            });
        }

        return Verdict.Drop;
    }

    private IEnumerable<Step> Leave()
    {
        if (!stay.IsDetached)
        {
            yield return stay.IsHome ? new(Home!.ReadSettings(stay, pipeline, scripts, settings)) : own.EndImplicit();
        }
    }

    /// <summary>The driver would take its later statements for a part of that transaction.</summary>
    private void RefuseInsideBegin(MoveBy by)
    {
        const string Why = "ccr_transaction cannot change inside BEGIN. Join before it, and leave after its end.";
        if (by == MoveBy.Query) // psycopg2 hides a FATAL error behind the closed connection
        {
            stay.ToProgram.AddReport("ERROR", "25001", Why);
            stay.ToProgram.Add(Backend.ReadyForQuery, [(byte)Backend.InFailedTransaction]);
        }

        stay.Finish("25001", Why);
        stay.Refuse("25001", Why);
    }
}

/// <summary>What has asked for a move, and so needs an answer.</summary>
internal enum MoveBy
{
    /// <summary>The login has a token, or late work goes on in the connection's own session.</summary>
    Sidecar,
    Query,
    Execute,
}
