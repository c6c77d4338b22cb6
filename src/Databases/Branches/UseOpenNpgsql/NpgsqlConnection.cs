using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.UseOpenNpgsql;

/// <summary>
/// Ccr's connection to PostgreSQL. Dapper passes a list as an array, for "= ANY(@list)", only to a class of this name.
/// The namespace names the remedy for a cast to the driver's class, because .NET puts it into that error.
/// </summary>
internal sealed class NpgsqlConnection(XaDatabase database, DbConnection alone, string? shownString)
    : JoiningConnection(database, alone, shownString);
