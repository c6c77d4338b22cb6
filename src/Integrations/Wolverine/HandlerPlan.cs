using System.Data;
using System.Reflection;
using Ccr.Client;
using Ccr.Wolverine;
using JasperFx;
using JasperFx.CodeGeneration.Frames;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;
using Wolverine;
using Wolverine.Attributes;
using Wolverine.Persistence;
using Wolverine.Persistence.Durability;
using Wolverine.Persistence.Sagas;
using Wolverine.Runtime.Handlers;

namespace Ccr.Messaging;

/// <summary>
/// What one handler needs from its transaction. The types of Wolverine's EF Core package are found by name, because a
/// reference to it would give every application EF Core's design tools.
/// </summary>
internal sealed class HandlerPlan(HandlerChain chain, IServiceContainer container, WolverineOptions options)
{
    private Type? _contextOfActions;
    private bool _hasContextWithoutCcr;

    public HandlerChain Chain => chain;

    public bool IsTransactional => !chain.HasAttribute<NonTransactionalAttribute>();

    public long TimeoutSeconds => chain.ExecutionTimeoutInSeconds
        ?? Attributes.OfType<MessageTimeoutAttribute>().FirstOrDefault()?.TimeoutInSeconds
        ?? (long)Math.Clamp(Math.Ceiling(options.DefaultExecutionTimeout.TotalSeconds), 0, int.MaxValue);

    public IsolationLevel Isolation =>
        Attributes.OfType<CcrTransactionAttribute>().FirstOrDefault()?.IsolationLevel ?? IsolationLevel.Unspecified;

    /// <summary>The handler's DbContexts, and the interfaces through which it uses one.</summary>
    public IEnumerable<Type> Contexts => Dependencies.Where(type => IsContext(type) || IsAbstraction(type))
        .Concat(_contextOfActions is null ? [] : [_contextOfActions]).Distinct();

    /// <summary>True if the handler uses a message store or a context of a tenant, or an ancillary store.</summary>
    public bool HasOtherStore => chain.AncillaryStoreType is not null || Attributes.OfType<StorageAttribute>().Any()
        || container.Services.GetServices<IMessageStore>().Any(store => store is MultiTenantedMessageStore)
        || container.Services.GetServices<AncillaryMessageStore>().Any(store => Contexts.Contains(store.MarkerType))
        || (MessagingNames.ContextBuilder.LoadType() is { } builder && Dependencies.Any(
            type => IsContext(type) && container.HasRegistrationFor(builder.MakeGenericType(type))));

    /// <summary>The type of the services that publish domain events, if there are any.</summary>
    public Type? Scrapers => MessagingNames.EventScraper.LoadType() is { } type && container.HasRegistrationFor(type)
        ? typeof(IEnumerable<>).MakeGenericType(type)
        : null;

    /// <summary>The scoped list of domain events, if the handler uses it.</summary>
    public Type? EventList => Dependencies.FirstOrDefault(type => type == MessagingNames.EventList.LoadType());

    /// <summary>
    /// True if the handler has Wolverine's own transaction. The value is final only when the code is generated, because
    /// attributes and other policies are applied later.
    /// </summary>
    public bool HasOwnTransaction => chain is SagaChain || chain.IsTransactional
        || chain.Postprocessors.OfType<FlushOutgoingMessages>().Any()
        || (chain.HasEfCoreTransaction && _contextOfActions is null);

    /// <summary>The reason for Wolverine's own transaction. Null if the handler has none so far.</summary>
    public string? OwnTransactionReason => OwnFeature ?? (!HasOwnTransaction ? null
        : _hasContextWithoutCcr ? "a storage action on a DbContext that lacks UseCcr"
        : "Wolverine's transactional middleware");

    public bool IsDeduplicated => chain.Deduplication is not null || Attributes.OfType<DeduplicatedAttribute>().Any();

    private IEnumerable<Type> Dependencies => chain.ServiceDependencies(container, Type.EmptyTypes);

    /// <summary>
    /// The handler's attributes. Those of a method come before those of its class, and those of the message come last.
    /// </summary>
    private IEnumerable<Attribute> Attributes => chain.Handlers
        .SelectMany(one => one.Method.GetCustomAttributes().Concat(one.HandlerType.GetCustomAttributes()))
        .Concat(chain.MessageType.GetCustomAttributes());

    /// <summary>The feature by which the program has requested Wolverine's transaction, or null.</summary>
    private string? OwnFeature => chain is SagaChain ? "its saga"
        : Attributes.OfType<TransactionalAttribute>().Any() ? "[Transactional]"
        : chain.IsTransactional && options.Policies.Any(MessagingNames.AutoTransactions.IsTypeOf)
        ? "AutoApplyTransactions"
        : null;

    /// <summary>
    /// Replaces the Wolverine transaction that a returned storage action adds with Ccr's transaction.
    /// </summary>
    public void TakeOverStorageActions()
    {
        MethodCall? save = chain.SaveOfContext;
        if (!IsTransactional || OwnFeature is not null || save is null)
        {
            return;
        }

        MessagingNames.StorageActions.Require(WolverinePrivateApi.EfCorePackage);
        if (!chain.Middleware.Exists(IsEfCoreFrame))
        {
            return;
        }

        _hasContextWithoutCcr = !UsesCcr(save.HandlerType);
        if (!_hasContextWithoutCcr)
        {
            (_contextOfActions, chain.IsTransactional) = (save.HandlerType, false);
            chain.Middleware.RemoveAll(IsEfCoreFrame);
            chain.Postprocessors.RemoveAll(frame => frame == save || IsEfCoreFrame(frame));
        }

        static bool IsEfCoreFrame(Frame frame) => MessagingNames.TransactionFrames.Any(one => one.IsTypeOf(frame));
    }

    private static bool IsContext(Type type) => type.IsAssignableTo(typeof(DbContext));

    private bool IsAbstraction(Type type) => type.IsInterface && !typeof(DbContext).IsAssignableTo(type)
        && container.FindMatchingServices(service => IsContext(service) && service.IsAssignableTo(type)).Count > 0;

    private bool UsesCcr(Type context)
    {
        using IServiceScope scope = container.Services.CreateScope();
        try
        {
            return scope.ServiceProvider.GetService(context) is DbContext made && made.GetService<IDbContextOptions>()
                .Extensions.Any(one => one.GetType().Assembly.GetName().Name == "Ccr.EntityFrameworkCore");
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false; // the context may need a message's scope; the handler then keeps Wolverine's transaction
        }
    }
}
