using System.Data.Common;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>Keeps the writing branches of one database from what its server could not undo, or could lose.</summary>
internal interface IBranchGuard
{
    /// <summary>Returns why the application's SQL must not run, or null. Throws what the driver throws.</summary>
    ValueTask<Refusal?> CheckAsync(DbConnection connection, SqlScript sql, CancellationToken cancel);

    /// <summary>Returns why nothing outside the database may follow the branch's commit, or null.</summary>
    Refusal? WhyNoConsequences(DbConnection connection);

    /// <summary>Returns why the server's settings make it refuse each prepare and message, or null.</summary>
    Task<string?> WhyRefusingAsync(DbConnection connection, CancellationToken cancel);

    /// <summary>Like <see cref="XaDialect.PrepareAsync"/>, but Ready only if the branch will last.</summary>
    ValueTask<PrepareResult> PrepareAsync(DbConnection connection, string branch, CancellationToken cancel);
}
