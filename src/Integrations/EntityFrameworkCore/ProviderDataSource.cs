using System.Data.Common;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Validates the callback of Npgsql's ConfigureDataSource, which cannot apply to Ccr's data source, because that is
/// already built. The callback runs on a throwaway builder. It is rejected if its settings would make statements reach
/// other tables or rows.
/// </summary>
internal static class ProviderDataSource
{
    private static readonly ConditionalWeakTable<Delegate, JoiningDataSource> Accepted = [];

    /// <summary>True if the given data source has an initializer that Ccr's, which replaces it, lacks.</summary>
    public static bool LosesInitializer(DbDataSource? given, JoiningDataSource source) => given is not null
        && DriverInternals.HasInitializer(given) && !DriverInternals.HasInitializer(source.Database.Source);

    public static void Check(RelationalOptionsExtension provider, JoiningDataSource source)
    {
        if (LosesInitializer(ContextConnection.SourceIn(provider), source))
        {
            throw new InvalidOperationException(
                "The provider's data source has a connection initializer, but UseCcr takes its connections from the "
                + $"data source of {source.Database.Name}. Move that code to the argument 'configure' of "
                + "AddPostgreSql.");
        }

        if (EfCoreNames.ConfigureSource.ValueOf(provider) is not Delegate configure
            || (Accepted.TryGetValue(configure, out JoiningDataSource? known) && known == source))
        {
            return;
        }

        Type kind = configure.GetType().GenericTypeArguments[0];
        NpgsqlNames.Initializers.Require(kind.Assembly);
        object builder = ((ConstructorInfo)NpgsqlNames.NewBuilder.In(kind)!).Invoke([source.FullString]);
        try
        {
            configure.DynamicInvoke(builder);
        }
        catch (TargetInvocationException e)
        {
            ExceptionDispatchInfo.Throw(e.InnerException!);
        }

        if (source.Find((string?)NpgsqlNames.BuilderString.ValueOf(builder)) != source
            || (NpgsqlNames.BuilderInitializer.ValueOf(NpgsqlNames.InnerBuilder.ValueOf(builder)) is not null
                && !DriverInternals.HasInitializer(source.Database.Source)))
        {
            throw new InvalidOperationException(
                "ConfigureDataSource changes the server, database, user or session settings, but UseCcr takes its "
                + $"connections from the data source of {source.Database.Name}. Move that code to the argument "
                + "'configure' of AddPostgreSql, or put the settings into the connection string that Ccr is given.");
        }

        Accepted.AddOrUpdate(configure, source);
    }
}
