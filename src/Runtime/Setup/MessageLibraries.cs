using System.Reflection;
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
    /// <exception cref="NotSupportedException">A library lacks the type by which Ccr recognizes it.</exception>
    public void Check()
    {
        if (!code.AllowsWolverineOutside && Find(MessagingNames.WolverineHost) is { } options
            && !JoinedWolverines.TryGetValue(provider.GetRequiredService(options), out _))
        {
            throw Rejection("Wolverine", "Ccr.Wolverine", "UseWolverine", nameof(code.AllowWolverineOutside));
        }

        if (!code.AllowsCapOutside && Find(MessagingNames.CapHost) is not null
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

    /// <summary>Returns the row's type if it is a service. Throws if a service's library lacks that type.</summary>
    private Type? Find(LibraryUse host)
    {
        Type[] types = [.. services.Select(one => one.ServiceType)];
        foreach (Assembly library in types.Select(type => type.Assembly).Distinct()
            .Where(one => one.GetName().Name == host.Library))
        {
            host.Require(library);
        }

        return Array.Find(types, type => host.Members[0].IsNameOf(type) && type.FullName == host.Members[0].TypeName);
    }

    private sealed class JoinedCap;
}
