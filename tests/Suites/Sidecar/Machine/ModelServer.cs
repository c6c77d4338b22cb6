namespace Ccr.Sidecar.Tests;

/// <summary>
/// One session of a PostgreSQL with few statements: INSERT N, SELECT BYTES, FAIL, COPY, and those of transactions. The
/// tag of an INSERT or a COPY names its rows.
/// </summary>
internal sealed class ModelServer(bool isInBlock)
{
    private readonly List<byte> _input = [];
    private readonly Dictionary<string, string> _defined = [];
    private readonly Stack<int> _savepoints = [];
    private readonly List<string> _copied = [];

    /// <summary>As in PostgreSQL, responses wait for a Sync or a Flush.</summary>
    private readonly List<byte> _held = [];
    private Queue<string>? _query;
    private bool _isInBlock = isInBlock, _hasFailed, _skips, _isCopying, _isUnsynced;
    private int _committed;

    public List<string> Rows { get; } = [];

    public List<byte> Output { get; } = [];

    public int Savepoints => _savepoints.Count;

    public bool HasEndedBlock { get; private set; }

    public bool IsIdle => _input.Count + _held.Count + Output.Count == 0 && !_skips && !_isCopying && !_isUnsynced;

    public bool HasPartOfStatement => _input is [(byte)'Q' or (byte)'P' or (byte)'B' or (byte)'E', ..];

    public IEnumerable<string> Names => _defined.Keys.Where(name => name.Length > 1);

    public void Receive(ReadOnlySpan<byte> bytes)
    {
        _input.AddRange(bytes);
        foreach ((char type, string body) in Frontend.Take(_input))
        {
            if (_isCopying)
            {
                Copy(type, body);
            }
            else if (type == 'S' || !_skips)
            {
                Handle(type, body.Split('\0'));
            }
        }
    }

    private void Handle(char type, string[] fields)
    {
        _isUnsynced |= type is 'P' or 'B' or 'D' or 'E' or 'C';
        switch (type)
        {
            case 'Q':
                _query = new(fields[0].Split(';', StringSplitOptions.TrimEntries));
                ContinueQuery();
                break;
            case 'P' or 'B' when _hasFailed && !IsExit(type == 'P' ? fields[1] : _defined["S" + fields[1]]):
                Fail("25P02");
                break;
            case 'P':
                _defined["S" + fields[0]] = fields[1];
                Send('1');
                break;
            case 'B':
                _defined["P" + fields[0]] = _defined["S" + fields[1]];
                Send('2');
                break;
            case 'C':
                _defined.Remove(fields[0]);
                Send('3');
                break;
            case 'D':
                Send('n');
                break;
            case 'E':
                Execute(_defined["P" + fields[0]]);
                break;
            case 'S':
                Ready();
                break;
            case 'H':
                Flush();
                break;
        }
    }

    private static bool IsExit(string sql) => sql.Split(' ')[0] is "COMMIT" or "ROLLBACK";

    private void ContinueQuery()
    {
        while (!_isCopying && _query!.TryDequeue(out string? sql))
        {
            Execute(sql);
        }

        if (!_isCopying)
        {
            Ready();
        }
    }

    private void Execute(string sql)
    {
        string tag = sql;
        switch (sql.Split(' '))
        {
            case ["FAIL"]:
            case var _ when _hasFailed && !IsExit(sql):
                Fail(_hasFailed ? "25P02" : "22012");
                return;
            case ["COMMIT" or "ROLLBACK", "AND", "CHAIN"] when !_isInBlock:
            case ["DO", ..]:
                Fail("25P01");
                return;
            case ["COPY"]:
                _isCopying = true;
                Send('G', "\0\0\0");
                Flush();
                return;
            case ["INSERT", string row]:
                Rows.Add(row);
                break;
            case ["SELECT", string bytes]:
                Send('D', new('x', int.Parse(bytes, System.Globalization.CultureInfo.InvariantCulture)));
                break;
            case ["DEALLOCATE", "ALL"]:
                Names.Where(name => name[0] == 'S').ToList().ForEach(name => _defined.Remove(name));
                break;
            case ["BEGIN"]:
                _isInBlock = true;
                break;
            case ["SAVEPOINT", _]:
                _savepoints.Push(Rows.Count);
                break;
            case ["RELEASE", _]:
                _savepoints.Pop();
                break;
            case ["ROLLBACK", "TO", _]:
                Undo(_savepoints.Peek());
                break;
            case ["COMMIT" or "ROLLBACK" or "PREPARE", ..]:
                tag = _hasFailed ? "ROLLBACK" : sql.Split(' ')[0];
                Undo(tag == "ROLLBACK" ? _committed : Rows.Count);
                (_isInBlock, HasEndedBlock, _committed) =
                    (sql.EndsWith("CHAIN", StringComparison.Ordinal), true, Rows.Count);
                break;
        }

        Send('C', tag + "\0");
    }

    private void Copy(char type, string body)
    {
        if (type is 'S' or 'H')
        {
            return;
        }

        if (type == 'd' && body != "bad")
        {
            _copied.Add(body.TrimEnd());
            return;
        }

        _isCopying = false;
        if (type == 'c')
        {
            Rows.AddRange(_copied);
            Send('C', $"INSERT {string.Join(' ', _copied)}\0");
        }
        else
        {
            Fail("22P02");
        }

        _copied.Clear();
        if (_query is not null)
        {
            ContinueQuery();
        }
    }

    private void Undo(int rows)
    {
        Rows.RemoveRange(rows, Rows.Count - rows);
        _hasFailed = false;
    }

    private void Fail(string code)
    {
        Send('E', $"SERROR\0C{code}\0Mfailed\0\0");
        Flush();
        Undo(_isInBlock ? Rows.Count : _committed);
        (_hasFailed, _skips) = (_isInBlock, _query is null);
        _query?.Clear();
    }

    private void Ready()
    {
        (_query, _skips, _isUnsynced) = (null, false, false);
        _committed = _isInBlock ? _committed : Rows.Count;
        Send('Z', !_isInBlock ? "I" : _hasFailed ? "E" : "T");
        Flush();
    }

    private void Send(char type, string body = "") => _held.AddRange(Frontend.Message(type, body));

    private void Flush()
    {
        Output.AddRange(_held);
        _held.Clear();
    }
}
