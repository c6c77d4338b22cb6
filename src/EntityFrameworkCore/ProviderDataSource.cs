using System.Reflection;
using System.Runtime.CompilerServices;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Npgsql's ConfigureDataSource cannot apply to Ccr's data source, which is already built. Its callback is tried on a
/// spare builder, and is rejected if statements would reach other tables or rows with it.
/// </summary>
internal static class ProviderDataSource
{
    private static readonly ConditionalWeakTable<Delegate, JoiningDataSource> Accepted = [];

    public static void Check(RelationalOptionsExtension provider, JoiningDataSource source)
    {
        if (DriverTraits.Property(provider, "DataSourceBuilderAction") is not Delegate configure
            || (Accepted.TryGetValue(configure, out JoiningDataSource? known) && known == source))
        {
            return;
        }

        object builder = Activator.CreateInstance(configure.GetType().GenericTypeArguments[0], source.FullString)!;
        configure.GetType().GetMethod(nameof(Action.Invoke))!
            .Invoke(configure, BindingFlags.DoNotWrapExceptions, null, [builder], null);
        if (source.Find((string?)DriverTraits.Property(builder, "ConnectionString")) != source
            || (DriverInternals.HasInitializer(builder) && !DriverInternals.HasInitializer(source.Database.Source)))
        {
            throw new InvalidOperationException(
                "ConfigureDataSource changes the server, database, user or session settings, but UseCcr takes its "
                + $"connections from the data source of {source.Database.Name}. Move that code to the argument "
                + "'configure' of AddPostgreSql, or put the settings into the connection string that Ccr is given.");
        }

        Accepted.AddOrUpdate(configure, source);
    }
}
