namespace Ccr.Sidecar;

/// <summary>A prepared statement, with what is needed to prepare it again.</summary>
/// <param name="meaning">What its execution means.</param>
/// <param name="definition">The body of its Parse message, or the text of its PREPARE.</param>
/// <param name="isSql">It was made by PREPARE.</param>
internal sealed class PreparedStatement(SqlStatement meaning, byte[] definition, bool isSql = false)
{
    /// <summary>A statement in the session that belongs to no connection.</summary>
    public static readonly PreparedStatement Foreign = new(SqlStatement.Plain, []);

    public SqlStatement Meaning => meaning;

    public byte[] Definition => definition;

    public bool IsSql => isSql;
}

/// <summary>The prepared statements of a connection or of a session. The unnamed one has the empty name.</summary>
internal sealed class StatementTable
{
    private readonly Dictionary<string, PreparedStatement> _confirmed = [];

    /// <summary>The changes of messages that the server has yet to answer. After an error it skips them.</summary>
    private readonly Dictionary<string, PreparedStatement?> _expected = [];

    public int Count => _confirmed.Count;

    public IEnumerable<string> Names => _confirmed.Keys.Where(static name => name != "");

    /// <summary>Changes whenever a named statement is removed.</summary>
    public int Removals { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>The statement that the next message finds, if the messages before it succeed.</summary>
    public PreparedStatement? this[string name] =>
        _expected.TryGetValue(name, out PreparedStatement? expected) ? expected : _confirmed.GetValueOrDefault(name);

    public void Expect(string name, PreparedStatement? statement) => _expected[name] = statement;

    public void Set(string name, PreparedStatement? statement)
    {
        Bytes -= _confirmed.Remove(name, out PreparedStatement? old) ? old.Definition.Length : 0;
        Removals += old is not null && name != "" ? 1 : 0;
        if (statement is not null)
        {
            _confirmed[name] = statement;
            Bytes += statement.Definition.Length;
        }
    }

    /// <summary>The server has answered all messages.</summary>
    public void Settle() => _expected.Clear();

    /// <summary>As DEALLOCATE ALL, which keeps the unnamed statement.</summary>
    public void RemoveNamed()
    {
        PreparedStatement? unnamed = _confirmed.GetValueOrDefault("");
        _confirmed.Clear();
        (Bytes, Removals) = (0, Removals + 1);
        Set("", unnamed);
    }
}
