using Microsoft.SqlServer.TransactSql.ScriptDom;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Engines.Tests.StandIn;

/// <summary>Parses one batch with the grammar of SQL Server 2016, and executes its statements.</summary>
internal sealed partial class Batch(Session session, Dictionary<string, object?> variables)
{
    private bool _isInTry;

    public static TSqlStatement[] Parse(string sql)
    {
        using StringReader reader = new(sql);
        TSqlFragment script = new TSql130Parser(true).Parse(reader, out IList<ParseError> errors);
        return errors.Count == 0
            ? [.. ((TSqlScript)script).Batches.SelectMany(batch => batch.Statements)]
            : throw new NotSupportedException($"{errors[0].Message} {sql}");
    }

    public void Run(string sql)
    {
        int depth = session.Depth;
        Run(Parse(sql));
        if (session.IsDoomed || (session.HasMars && session.Depth > depth))
        {
            int number = session.IsDoomed ? 3998 : 3997;
            session.End(commits: false);
            throw new ServerException(number, "The transaction cannot outlast its batch, and is rolled back.");
        }
    }

    private static NotSupportedException Unknown(TSqlFragment part) =>
        new($"{part.GetType().Name} in {string.Concat(part.ScriptTokenStream.Select(token => token.Text))}");

    private void Run(IEnumerable<TSqlStatement?> statements)
    {
        foreach (TSqlStatement statement in statements.OfType<TSqlStatement>())
        {
            try
            {
                ActionOf(statement)();
            }
            catch (ServerException e) when (!e.EndsBatch && !session.AbortsOnError && !_isInTry)
            {
                session.Reply.Error(e.Number, e.Message); // only this statement is undone
            }
        }
    }

    private Action ActionOf(TSqlStatement statement) => statement switch
    {
        BeginTransactionStatement => session.Begin,
        CommitTransactionStatement => session.Commit,
        RollbackTransactionStatement s => () => session.Rollback(s.Name?.Value),
        SaveTransactionStatement s => () => session.Save(s.Name.Value),
        UseStatement s => () => session.Use(s.DatabaseName.Value),
        IfStatement s => () => Run([IsTrue(s.Predicate) ? s.ThenStatement : s.ElseStatement]),
        BeginEndBlockStatement s => () => Run(s.StatementList.Statements),
        TryCatchStatement s => () => Try(s),
        ThrowStatement s => () => throw new ServerException((int)Value(s.ErrorNumber)!, $"{Value(s.Message)}"),
        PredicateSetStatement s => () =>
            session.AbortsOnError = s.Options == SetOptions.XactAbort ? s.IsOn : session.AbortsOnError,
        SetCommandStatement { Commands: [GeneralSetCommand { CommandType: GeneralSetCommandType.LockTimeout } s] } =>
            () => session.LockTimeoutMs = (int)Value(s.Parameter)!,
        SetTransactionIsolationLevelStatement s => () => session.Level = Enum.Parse<IsolationLevel>($"{s.Level}"),
        SetVariableStatement s => () => variables[s.Variable.Name] = Value(s.Expression),
        CreateTableStatement s => () => Create(s),
        DropTableStatement s => () => session.Server.Tables.Remove(NameOf(s.Objects[0])),
        InsertStatement s => () => Insert(s.InsertSpecification),
        DeleteStatement s => () => Delete(s.DeleteSpecification),
        SelectStatement { QueryExpression: QuerySpecification s } => () =>
            session.Reply.Rows([.. s.SelectElements.Select(_ => "")], Query(s)),
        _ => throw Unknown(statement),
    };

    private void Try(TryCatchStatement statement)
    {
        try
        {
            _isInTry = true;
            Run(statement.TryStatements.Statements);
            _isInTry = false;
        }
        catch (ServerException e)
        {
            _isInTry = false;
            session.IsDoomed = session.Depth > 0 && (e.RollsBack || session.AbortsOnError);
            Run(statement.CatchStatements.Statements);
        }
    }

    private void Create(CreateTableStatement statement)
    {
        Table table = new([.. statement.Definition.ColumnDefinitions.Select(column => column.ColumnIdentifier.Value)]);
        if (!session.Server.Tables.TryAdd(NameOf(statement.SchemaObjectName), table))
        {
            throw new ServerException(2714, "The table exists.");
        }
    }

    private void Insert(InsertSpecification insert)
    {
        Table table = TableOf(insert.Target);
        string[] columns = insert.Columns.Count == 0 ? table.Columns : [.. insert.Columns.Select(NameOf)];
        IList<RowValue> rows = ((ValuesInsertSource)insert.InsertSource).RowValues;
        foreach (RowValue row in rows)
        {
            Dictionary<string, object?> values = columns.Zip(row.ColumnValues.Select(Value))
                .ToDictionary(StringComparer.OrdinalIgnoreCase);
            string key = values.ContainsValue(null)
                ? throw new ServerException(515, "No column takes NULL.")
                : $"{values[table.Columns[0]]}";
            table.Rows.TryAdd(key, new Row());
            session.Write(table.Rows[key], values, isNew: true);
        }

        session.Reply.Changed(rows.Count);
    }

    private void Delete(DeleteSpecification delete)
    {
        Row[] rows = [.. TableOf(delete.Target).Rows.Values.Where(r => Matches(session.Read(r), delete.WhereClause))];
        Array.ForEach(rows, row => session.Write(row, null, isNew: false));
        session.Reply.Changed(rows.Length);
    }

    private string NameOf(SchemaObjectName name) =>
        $"{name.DatabaseIdentifier?.Value ?? session.Database}.{name.BaseIdentifier.Value}";

    private Table TableOf(TableReference reference)
    {
        string name = NameOf(((NamedTableReference)reference).SchemaObject);
        return session.Server.Tables.GetValueOrDefault(name) ?? throw new ServerException(208, $"No table {name}.");
    }
}
