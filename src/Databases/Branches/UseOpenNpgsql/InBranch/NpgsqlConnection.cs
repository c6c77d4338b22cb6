using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.UseOpenNpgsql.InBranch;

/// <inheritdoc cref="UseOpenNpgsql.NpgsqlConnection"/>
internal sealed class NpgsqlConnection(XaBranch branch, DbConnection inner, TimeProvider time)
    : XaConnection(branch, inner, time);
