using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking.Internal;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Prepares a context that outlives an attempt of RunAsync for the retry. If all its entities come from the attempt,
/// clearing the change tracker restores the context exactly. Otherwise the retry is rejected.
/// </summary>
[SuppressMessage("Usage", "EF1001", Justification = "The public events cannot be subscribed to from the options.")]
internal sealed class RetryTracker(ICurrentDbContext current) : IResettableService, IDisposable
{
    private readonly HashSet<object> _tracked = new(ReferenceEqualityComparer.Instance);
    private RunAttempt? _attempt;
    private GeneratedValues? _generated;
    private bool _hasOlderEntity;

    public static void AddTo(IServiceCollection services)
    {
        services.AddScoped<RetryTracker>();
        services.AddScoped<IResettableService>(static context => context.GetRequiredService<RetryTracker>());
        services.AddScoped<ContextTracker>();
        services.Insert(0, ServiceDescriptor.Scoped<IResettableService>( // before EF Core forgets the entities
            static context => context.GetRequiredService<ContextTracker>()));
        services.AddScoped<ILocalViewListener>(static context =>
        {
            LocalViewListener listener = new();
            listener.RegisterView(context.GetRequiredService<RetryTracker>().OnStateChanged);
            listener.RegisterView(context.GetRequiredService<ContextTracker>().OnStateChanged);
            return listener;
        });
    }

    /// <summary>
    /// Called when the context returns to its pool. It may belong to another request by the time of the retry.
    /// </summary>
    public void ResetState()
    {
        (_attempt, _generated, _hasOlderEntity) = (null, null, false);
        _tracked.Clear();
    }

    public Task ResetStateAsync(CancellationToken cancellationToken = default)
    {
        ResetState();
        return Task.CompletedTask;
    }

    public void Dispose() => ResetState();

    private void OnStateChanged(InternalEntityEntry entry, EntityState before)
    {
        if (RunAttempt.Current is not { } attempt)
        {
            return;
        }

        if (attempt != _attempt)
        {
            ResetState();
            _attempt = attempt;
            attempt.BeforeRetry(() => Restore(attempt));
        }

        if (before == EntityState.Detached)
        {
            OnTracked(entry, attempt);
            return;
        }

        attempt.Saved.TryAdd(entry.Entity, null);
        _hasOlderEntity |= !_tracked.Contains(entry.Entity);
        if (_hasOlderEntity && attempt.Previous is { } failed)
        {
            // The failed attempt may have changed the older entity without calling the context. If this event comes
            // from SaveChanges, that stale change has just been saved.
            StaleStateException error = OlderEntities(failed);
            attempt.Rejection ??= before == EntityState.Unchanged ? null : error;
            throw error;
        }
    }

    /// <summary>
    /// Checks a newly tracked entity. An object from outside the work keeps the values that a rolled-back attempt has
    /// given it.
    /// </summary>
    private void OnTracked(InternalEntityEntry entry, RunAttempt attempt)
    {
        if (entry.EntityState == EntityState.Added)
        {
            if (_generated is null)
            {
                attempt.BeforeRetry((_generated = new GeneratedValues()).Reset); // the context may be gone by then
            }

            _generated.Remember(entry.Entity, entry.EntityType);
        }

        if (!_tracked.Add(entry.Entity) || entry.EntityState is not (EntityState.Unchanged or EntityState.Modified))
        {
            return;
        }

        // Update writes all values, so a retry may repeat it with the same values. Attach would detect no change.
        object?[]? written = null;
        if (entry.EntityState == EntityState.Modified)
        {
            written = [.. entry.ToEntityEntry().Properties.Select(property => property.CurrentValue)];
            attempt.Saved[entry.Entity] = written;
        }

        if (attempt.SavedEarlier(entry.Entity) is { } earlier
            && !(written is not null && earlier.Saved[entry.Entity]?.SequenceEqual(written) == true))
        {
            throw earlier.StaleState($"The attached {entry.Entity.GetType().Name}");
        }
    }

    private StaleStateException OlderEntities(RunAttempt failed) =>
        failed.StaleState($"The {current.Context.GetType().Name}, which tracks entities from before the work,");

    private void Restore(RunAttempt attempt)
    {
        if (attempt != _attempt)
        {
            return;
        }

        DbContext context = current.Context;
        if (_hasOlderEntity || context.ChangeTracker.Entries().Any(entry => !_tracked.Contains(entry.Entity)))
        {
            throw OlderEntities(attempt);
        }

        context.ChangeTracker.Clear();
        attempt.Saved.TryRemove(context.ContextId, out _);
        ResetState();
    }
}
