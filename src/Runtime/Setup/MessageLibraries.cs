using System.Runtime.CompilerServices;
using Ccr.Client;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr;

/// <summary>
/// Rejects a host whose Wolverine or CAP does not know of Ccr. Such a library sends when its own transaction ends, and
/// so also the messages of a Ccr transaction that is rolled back.
/// </summary>
internal sealed class MessageLibraries(IServiceCollection services, IServiceProvider provider, CcrBuilder code)
{
    /// <summary>An extension of Wolverine can run when the container no longer takes a service as a mark.</summary>
    private static readonly ConditionalWeakTable<object, object> JoinedWolverines = [];

    /// <summary>Notes that Wolverine's options have UseCcrTransactions.</summary>
    public static void NoteWolverine(object options) => JoinedWolverines.TryAdd(options, options);

    /// <summary>Notes that the host's CAP has UseCcrTransactions.</summary>
    public static void NoteCap(IServiceCollection services) => services.AddSingleton<JoinedCap>();

    /// <exception cref="InvalidOperationException">A library has neither its line of setup, nor an opt-out.</exception>
    public void Check()
    {
        if (!code.AllowsWolverineOutside && Find(MessagingNames.WolverineOptions) is { } options
            && !JoinedWolverines.TryGetValue(provider.GetRequiredService(options), out _))
        {
            throw Rejection("Wolverine", "Ccr.Wolverine", "UseWolverine", nameof(code.AllowWolverineOutside));
        }

        if (!code.AllowsCapOutside && Find(MessagingNames.CapPublisher) is not null
            && provider.GetService<JoinedCap>() is null)
        {
            throw Rejection("CAP", "Ccr.Cap", "AddCap", nameof(code.AllowCapOutside));
        }
    }

    private static InvalidOperationException Rejection(string library, string package, string setup, string optOut) =>
        new($"{library} would send messages even if their Ccr transaction is rolled back. Add the package {package}, "
            + $"and call options.UseCcrTransactions(\"DATABASE\") in {setup}. The argument is Ccr's name for the "
            + $"database that has {library}'s tables. If no Ccr transaction sends through {library}, call "
            + $"ccr.{optOut}() in AddCcr instead.");

    private Type? Find(NamedMember service) => services.Select(one => one.ServiceType)
        .FirstOrDefault(type => service.IsNameOf(type) && type.FullName == service.TypeName);

    private sealed class JoinedCap;
}
