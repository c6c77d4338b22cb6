using System.Diagnostics.CodeAnalysis;
using Ccr.Resources.Xa;

namespace Ccr;

/// <content>SQL Server.</content>
public sealed partial class CcrBuilder
{
    /// <summary>
    /// Adds a SQL Server database as a one-phase database. Databases of one instance and login share a session, and
    /// commit together. The program must reference the package Microsoft.Data.SqlClient. This is a preview: it has not
    /// run against a real SQL Server.
    /// </summary>
    /// <inheritdoc cref="AddSqlite"/>
    [Experimental("CCR002", Message = "SQL Server support is a preview, and has not run against a real server.")]
    public CcrBuilder AddSqlServer(string name, string? connectionString = null, bool readOnly = false) =>
        Add(new NamedDatabase(name, UsualDriver.SqlClient, connectionString) { IsReadOnly = readOnly });
}
