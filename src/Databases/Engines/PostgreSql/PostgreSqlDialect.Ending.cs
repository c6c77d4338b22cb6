using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <content>Only a top-level statement can end a transaction block. Errors and procedures cannot.</content>
public sealed partial class PostgreSqlDialect
{
    bool ISessionDialect.EndsTransaction(DbConnection session, string sql) => PostgreSqlScanner.EndsTransaction(
        sql, hasStandardStrings: !sql.Contains('\\', StringComparison.Ordinal)
            || DriverTraits.ParameterOf(session, "standard_conforming_strings") != "off");
}
