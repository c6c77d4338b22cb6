using System.Diagnostics;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Rejects SaveChanges on a DbContext that has saved in a rolled-back attempt, or still tracks an entity from one. It
/// uses EF Core's diagnostic events, so it also covers contexts without UseCcr. It also records the contexts of an
/// endpoint, which middleware must not save outside the transaction.
/// </summary>
internal sealed class SavedContexts : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    private const string EfCore = "Microsoft.EntityFrameworkCore";
    private const string Saving = $"{EfCore}.Update.SaveChangesStarting";
    private const string Saved = $"{EfCore}.Update.SaveChangesCompleted";
    private const string Tracking = $"{EfCore}.ChangeTracking.StartedTracking";

    /// <summary>Starts to listen, for the rest of the process.</summary>
    public static void Watch() => DiagnosticListener.AllListeners.Subscribe(new SavedContexts());

    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == EfCore)
        {
            // The subscription ends with the listener.
            value.Subscribe(
                this, static name => name == Saving || (name == Saved && RunAttempt.Current is not null)
                    || (name == Tracking && (RunAttempt.Current is not null
                        || TransactionContext.Locate() is WorkPlace.InRequest { IsInEndpoint: true })));
        }
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Key == Tracking && EfCoreNames.Entity.ValueOf(EfCoreNames.TrackedEntry.ValueOf(value.Value))
            is { } entity)
        {
            RunAttempt.Current?.Track(entity);
        }

        if (value.Key == Tracking && TransactionContext.Locate() is WorkPlace.InRequest { IsInEndpoint: true } place
            && EfCoreNames.EntryContext.ValueOf(EfCoreNames.TrackedEntry.ValueOf(value.Value)) is { } tracking)
        {
            place.Request.Contexts.TryAdd(tracking.GetType().Name, true);
        }

        if (value.Key is Saving or Saved && RunAttempt.Current is { } attempt && TransactionContext.Locate().IsActive
            && EfCoreNames.Context.ValueOf(value.Value) is { } context
            && EfCoreNames.ContextId.ValueOf(context) is { } id)
        {
            if (value.Key == Saving && (attempt.SavedEarlier(id) ?? LeftEntity(context, attempt)) is { } earlier)
            {
                throw earlier.StaleState($"The {context.GetType().Name}");
            }

            if (value.Key == Saved && EfCoreNames.SavedCount.ValueOf(value.Value) is not 0)
            {
                attempt.Saved[id] = null;
            }
        }
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }

    /// <summary>The failed attempt that has left an entity in the context, or null.</summary>
    private static RunAttempt? LeftEntity(object context, RunAttempt attempt) =>
        attempt.Previous is { HasTracked: true } && EfCoreNames.Tracker.ValueOf(context) is { } tracker
            ? ((IEnumerable<object>)EfCoreNames.Entries.InvokerFor(tracker)!.Invoke(tracker)!)
                .Select(entry => attempt.LastToTrack(EfCoreNames.Entity.ValueOf(entry)!))
                .FirstOrDefault(last => last is not null && last != attempt)
            : null;
}
