using System.Diagnostics;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Rejects SaveChanges on a DbContext that has saved in a rolled-back attempt, and was not reset. It uses EF Core's
/// diagnostic events, so it also covers contexts without UseCcr.
/// </summary>
internal sealed class SavedContexts : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    private const string EfCore = "Microsoft.EntityFrameworkCore";
    private const string Saving = $"{EfCore}.Update.SaveChangesStarting";

    private static readonly Lazy<IDisposable> Subscription =
        new(static () => DiagnosticListener.AllListeners.Subscribe(new SavedContexts()));

    public static void Watch() => _ = Subscription.Value;

    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == EfCore)
        {
            value.Subscribe(this, static name => name == Saving); // ends with the listener
        }
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Key == Saving && RunAttempt.Current is { } attempt && TransactionContext.IsActive
            && ContextOf(value.Value!) is { } context
            && EfCoreNames.ContextId.ValueOf(context) is { } id)
        {
            attempt.Saved[id] = attempt.SavedEarlier(id) is { } earlier
                ? throw earlier.StaleState($"The {context.GetType().Name}")
                : null;
        }
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }

    private static object? ContextOf(object data)
    {
        EfCoreNames.Saves.Require(data.GetType().Assembly);
        return EfCoreNames.Context.ValueOf(data);
    }
}
