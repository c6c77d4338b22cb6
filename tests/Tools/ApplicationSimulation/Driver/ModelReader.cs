using System.Collections;
using System.Data.Common;
using Ccr.ApplicationSimulation.Sql;

namespace Ccr.ApplicationSimulation.Driver;

/// <summary>Reads the results that have arrived, and throws the error that follows them.</summary>
internal sealed class ModelReader : DbDataReader
{
    private readonly List<Relation> _results;
    private readonly bool _hasBooleans;
    private Exception? _error;
    private int _result = -1, _row;
    private bool _isClosed;

    public ModelReader(List<Relation> results, Exception? error, bool hasBooleans)
    {
        (_results, _error, _hasBooleans) = (results, error, hasBooleans);
        NextResult();
    }

    public override int Depth => 0;

    public override int FieldCount => _results[_result].Rows.FirstOrDefault()?.Length ?? 0;

    public override bool HasRows => _result < _results.Count && _results[_result].Rows.Count > 0;

    public override bool IsClosed => _isClosed;

    public override int RecordsAffected =>
        _results.Exists(one => one.Changed >= 0) ? _results.Sum(one => Math.Max(0, one.Changed)) : -1;

    public override object this[int ordinal] => GetValue(ordinal);

    public override object this[string name] => GetValue(GetOrdinal(name));

    public int Finish()
    {
        Close();
        return RecordsAffected;
    }

    public object? Scalar()
    {
        object? value = Read() ? GetValue(0) : null;
        Close();
        return value;
    }

    public override void Close()
    {
        (Exception? error, _error, _isClosed) = (_error, null, true);
        _ = error is null ? 0 : throw error;
    }

    public override bool NextResult()
    {
        do
        {
            (_result, _row) = (_result + 1, -1);
        }
        while (_result < _results.Count && _results[_result].Columns is null);
        if (_result >= _results.Count && _error is not null)
        {
            Close();
        }

        return _result < _results.Count;
    }

    public override bool Read() => _result < _results.Count && ++_row < _results[_result].Rows.Count;

    public override object GetValue(int ordinal) => _results[_result].Rows[_row][ordinal] switch
    {
        null => DBNull.Value,
        bool flag when !_hasBooleans => flag ? 1L : 0L,
        var value => value,
    };

    public override bool IsDBNull(int ordinal) => GetValue(ordinal) is DBNull;

    public override bool GetBoolean(int ordinal) => (bool)GetValue(ordinal);

    public override string GetString(int ordinal) => (string)GetValue(ordinal);

    public override Guid GetGuid(int ordinal) => Guid.Parse(GetString(ordinal));

    public override long GetInt64(int ordinal) => Values.Number(GetValue(ordinal));

    public override int GetInt32(int ordinal) => (int)GetInt64(ordinal);

    public override short GetInt16(int ordinal) => (short)GetInt64(ordinal);

    public override byte GetByte(int ordinal) => (byte)GetInt64(ordinal);

    public override char GetChar(int ordinal) => GetString(ordinal)[0];

    public override DateTime GetDateTime(int ordinal) => (DateTime)GetValue(ordinal);

    public override decimal GetDecimal(int ordinal) => Convert.ToDecimal(GetValue(ordinal));

    public override double GetDouble(int ordinal) => (double)GetDecimal(ordinal);

    public override float GetFloat(int ordinal) => (float)GetDecimal(ordinal);

    public override string GetName(int ordinal) => _results[_result].Columns![ordinal];

    public override int GetOrdinal(string name) => Array.IndexOf(_results[_result].Columns!, name);

    public override Type GetFieldType(int ordinal) => typeof(object);

    public override string GetDataTypeName(int ordinal) => throw new NotSupportedException();

    public override int GetValues(object[] values) => throw new NotSupportedException();

    public override IEnumerator GetEnumerator() => throw new NotSupportedException();

    public override long GetBytes(int ordinal, long dataOffset, byte[]? buffer, int bufferOffset, int length) =>
        throw new NotSupportedException();

    public override long GetChars(int ordinal, long dataOffset, char[]? buffer, int bufferOffset, int length) =>
        throw new NotSupportedException();
}
