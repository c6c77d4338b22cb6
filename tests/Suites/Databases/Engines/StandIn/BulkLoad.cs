using System.Text.RegularExpressions;
using Microsoft.SqlServer.TransactSql.ScriptDom;

namespace Ccr.Engines.Tests.StandIn;

/// <summary>The requests of SqlBulkCopy, for a table with one integer column.</summary>
internal sealed partial class BulkLoad(Session session)
{
    private const byte RowToken = 0xD1;

    private string _table = "";

    /// <summary>Answers the driver's query for metadata, and its INSERT BULK. False for other batches.</summary>
    public bool TryAnswer(string sql)
    {
        if (MetadataQuery().Match(sql) is { Success: true } query)
        {
            string[] columns = session.Server.Tables[$"{session.Database}.{query.Groups[1].Value}"].Columns;
            session.Reply.Rows([""], [[session.Depth]]);
            session.Reply.Rows(columns, []);
            session.Reply.Rows(["colid", "name", "tds_collation", "collation"], [[1, columns.Single(), null, null]]);
            session.Reply.Rows(["column", "alias"], []);
            return true;
        }

        if (Batch.Parse(sql) is not [InsertBulkStatement insert])
        {
            return false;
        }

        _table = insert.To.BaseIdentifier.Value;
        return true;
    }

    public void Insert(BinaryReader reader)
    {
        reader.ReadBytes(11); // the column's description, up to its name
        reader.ReadBytes(2 * reader.ReadByte());
        List<string> rows = [];
        while (reader.ReadByte() == RowToken)
        {
            rows.Add($"({BitConverter.ToInt32(reader.ReadBytes(reader.ReadByte()))})");
        }

        new Batch(session, []).Run($"INSERT INTO {_table} VALUES {string.Join(", ", rows)}");
    }

    [GeneratedRegex(@"FMTONLY ON.*?FROM \[(\w+)\]", RegexOptions.IgnoreCase | RegexOptions.Singleline)]
    private static partial Regex MetadataQuery();
}
