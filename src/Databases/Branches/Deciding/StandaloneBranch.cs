using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Begins the branches of a transaction without a manager (ADR 0031). A branch's name either has its decider's origin,
/// or names no decider. A branch without a decider is never prepared.
/// </summary>
internal static class StandaloneBranch
{
    /// <summary>Marks an error of the branch's own database, for which the log store is not to blame.</summary>
    public const string Unreachable = "Ccr.Unreachable";

    /// <exception cref="CcrManagerLostException">The transaction needs the log.</exception>
    public static async ValueTask<XaBranch> BeginAsync(
        AtomicAction action, XaDatabase database, XaDatabase? decider, XaOpenOptions options,
        CancellationToken cancellation)
    {
        bool isSecondWriter;
        lock (action.State.Lock)
        {
            isSecondWriter = options.Mode != BranchMode.ReadOnly && action.Enlisted.All.Any(one => !one.IsReadOnly);
        }

        if (isSecondWriter && decider is null && !database.SharesDecisions)
        {
            action.AtManager.RequireLog();
        }

        try
        {
            XaName name = new(action.Id, action.NewBranch(), action.Manager);
            if (options.Mode != BranchMode.ReadOnly && database.Registration is { } own
                && decider is { Registration: { } deciding, Decider.KnownId: not 0 and ulong number })
            {
                ulong origin = await action.AtManager.Standalone!
                    .ListAsync(deciding.Definition, number, own.Definition, cancellation).ConfigureAwait(false);
                name = name with { DecidedBy = number, DeciderOrigin = origin };
            }

            return await XaBranch.BeginAsync(database, name, options, cancellation, action).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException
            || (e is DbException && TransientErrors.IsTransient(e) && action.Client.Manager is null))
        {
            // A program that has never had a manager gets this exception also for the database that is down.
            action.Client.Host!.MissedLog();
            throw new CcrManagerLostException(
                (e is DbException || e.Data.Contains(Unreachable)) && action.Client.Host.Database != database.Name
                    ? $"Cannot connect to {database.Name} at {database.Pool.Driver.Server}. {e.Message}"
                    : $"{action.AtManager.WhyNoLog} {database.Name}: {e.Message}",
                e);
        }
    }
}
