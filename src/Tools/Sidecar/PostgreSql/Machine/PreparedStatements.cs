using System.Text;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// The connection keeps its prepared statements, and the session gets one again when a message needs it. A statement
/// that is not for the server exists only here.
/// </summary>
internal sealed class PreparedStatements(Stay stay, Pipeline pipeline)
{
    public StatementTable Table => stay.Driver.Statements;

    public static string? NameOf(SqlStatement statement) =>
        statement is { Kind: SqlKind.Prepare or SqlKind.Execute or SqlKind.Deallocate, Name: [_, ..] name }
            ? name
            : null;

    public SqlStatement Classify(string sql)
    {
        bool hasStandardStrings = stay.Driver.Parameters.HasStandardStrings;
        SqlStatement statement = SqlStatement.Of(sql, hasStandardStrings);

        // A function in a pipeline may have changed what a backslash means. The server reports that later.
        bool isInDoubt = (pipeline.AwaitsServer || !pipeline.IsSynced) && sql.Contains('\\', StringComparison.Ordinal);
        return isInDoubt && !stay.IsHome && statement.IsForServer
            && SqlStatement.Of(sql, !hasStandardStrings) is { IsForServer: false } other
                ? other
                : statement;
    }

    /// <summary>True if the server gets the statement.</summary>
    public bool Passes(SqlStatement statement) => stay.IsHome ? statement.Kind != SqlKind.Join : statement.IsForServer;

    /// <summary>EXECUTE means what its prepared statement does.</summary>
    public SqlStatement MeaningOf(SqlStatement statement) =>
        statement.Kind == SqlKind.Execute
        && Table[statement.Name!]?.Meaning is { } meaning and ({ IsPlain: false } or { HasCalls: true })
            ? meaning
            : statement;

    /// <summary>PREPARE only stores its calls.</summary>
    public SqlEffects EffectsOf(SqlStatement statement) =>
        statement.Kind == SqlKind.Prepare ? SqlEffects.None : MeaningOf(statement).Effects;

    /// <summary>True if the name stands for something else in the session.</summary>
    public bool Lacks(string name) => Table[name] != stay.Session.Statements[name];

    /// <summary>Follows PREPARE and DEALLOCATE.</summary>
    public void Note(SqlStatement statement)
    {
        if (statement.Name is not { } name)
        {
            Table.RemoveNamed();
            stay.Session.Statements.RemoveNamed();
            return;
        }

        PreparedStatement? prepared = statement.Kind != SqlKind.Prepare ? null : new(
            SqlStatement.Plain with { Effects = statement.Effects, Routines = statement.Routines, MayWrite = true },
            Encoding.Latin1.GetBytes(statement.Text), isSql: true);
        Table.Set(name, prepared);
        stay.Session.Statements.Set(name, prepared);
    }

    public void ProvideNamed(SqlStatement statement)
    {
        if (NameOf(statement) is { } name)
        {
            Provide(name, needsDefinition: statement.Kind == SqlKind.Execute);
        }
    }

    /// <summary>Already Parse and Bind of an EXECUTE look for its statement, to see whether it returns rows.</summary>
    public void ProvideExecuted(SqlStatement? statement)
    {
        if (statement is { Kind: SqlKind.Execute, Name: [_, ..] name })
        {
            Provide(name, needsDefinition: true);
        }
    }

    /// <summary>Makes a name in the session stand for what it stands for in the connection.</summary>
    /// <param name="name">The name of a prepared statement.</param>
    /// <param name="needsDefinition">False if only the name counts. An empty statement cannot fail.</param>
    public void Provide(string name, bool needsDefinition)
    {
        if (!Lacks(name))
        {
            return;
        }

        if (stay.Session.Statements[name] is not null)
        {
            CloseInSession(name);
        }

        if (Table[name] is not { } wanted)
        {
            return;
        }

        if (!needsDefinition || !Passes(wanted.Meaning))
        {
            pipeline.Send(new(Frontend.Parse, Sender.Own, name, PreparedStatement.Foreign), $"{name}\0\0\0\0");
        }
        else if (wanted.IsSql)
        {
            pipeline.AddStatement(
                Encoding.Latin1.GetString(wanted.Definition), new(Frontend.Execute, Sender.Own, name, wanted));
        }
        else
        {
            pipeline.Expect(new(Frontend.Parse, Sender.Own, name, wanted));
            pipeline.ToServer.Add(Frontend.Parse, wanted.Definition);
        }
    }

    public void CloseInSession(string name) =>
        pipeline.Send(new(Frontend.Close, Sender.Own, name), $"{Frontend.Statement}{name}\0");
}
