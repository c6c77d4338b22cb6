using System.Data.Common;
using System.Reflection;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Ccr.EntityFrameworkCore.PrivateApi;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Validates what a context configures for Npgsql's data source: ConfigureDataSource, plugins and enums. None of that
/// can apply to Ccr's data source, because that is already built. So each runs on a throwaway builder, and is rejected
/// unless Ccr's data source has it too.
/// </summary>
internal static class ProviderDataSource
{
    private static readonly ConditionalWeakTable<object, JoiningDataSource> Accepted = [];

    /// <summary>True if the given data source has an initializer that Ccr's, which replaces it, lacks.</summary>
    public static bool LosesInitializer(DbDataSource? given, JoiningDataSource source) => given is not null
        && DriverInternals.HasInitializer(given) && !DriverInternals.HasInitializer(source.Database.Source);

    /// <summary>
    /// Returns why the context must open no connection, or null. Throws if its options may mean another database.
    /// </summary>
    public static string? Check(RelationalOptionsExtension provider, JoiningDataSource source, IServiceProvider context)
    {
        if (LosesInitializer(ContextConnection.SourceIn(provider), source))
        {
            throw new InvalidOperationException(
                "The provider's data source has a connection initializer, but UseCcr takes its connections from the "
                + $"data source of {source.Database.Name}. Move that code to the argument 'configure' of "
                + "AddPostgreSql.");
        }

        if (EfCoreNames.Enums.ValueOf(provider) is not IEnumerable<object> enums)
        {
            return null; // another provider
        }

        string? problem = null;
        DbDataSource own = source.Database.Source;
        if (ContextConnection.SourceIn(provider) is { } given && given.GetType().Assembly == own.GetType().Assembly)
        {
            problem ??= FindMissing(
                SourceFeatures.Of(given).Where(SourceFeatures.IsAboutTypes), source, "The provider's data source",
                call: null);
        }

        foreach (Type type in enums.Select(static one => (Type)EfCoreNames.EnumType.ValueOf(one)!))
        {
            problem ??= FindMissing(
                SourceFeatures.Maps(own, type) ? [] : [$"the enum {type.Name}"], source, "MapEnum in UseNpgsql",
                $"MapEnum<{type.Name}>(/* the same arguments */)");
        }

        Type plugins = EfCoreNames.Plugin.TypeIn(provider.GetType().Assembly)!;
        foreach (object plugin in context.GetServices(plugins).OfType<object>())
        {
            string name = plugin.GetType().Name.Split("DataSourceConfigurationPlugin")[0];
            MethodInfo method = EfCoreNames.Plugin.MethodIn(plugins)!;
            problem = CheckCallback(plugin, method, source, $"The plugin {name}", $"Use{name}()") ?? problem;
        }

        if (EfCoreNames.ConfigureSource.ValueOf(provider) is Delegate configure)
        {
            MethodInfo invoke = configure.GetType().GetMethod(nameof(Action.Invoke))!;
            problem = CheckCallback(configure, invoke, source, "ConfigureDataSource", call: null) ?? problem;
        }

        return problem;
    }

    /// <param name="callback">A delegate or a plugin.</param>
    /// <param name="configure">Its method that takes the builder.</param>
    /// <param name="source">Ccr's data source.</param>
    /// <param name="subject">What the program has written.</param>
    /// <param name="call">What it has to call on the builder of Ccr's data source, if that is known.</param>
    private static string? CheckCallback(
        object callback, MethodInfo configure, JoiningDataSource source, string subject, string? call)
    {
        if (Accepted.TryGetValue(callback, out JoiningDataSource? known) && known == source)
        {
            return null;
        }

        Type kind = configure.GetParameters()[0].ParameterType;
        NpgsqlNames.Initializers.Require(kind.Assembly);
        ConstructorInfo create = (ConstructorInfo)NpgsqlNames.NewBuilder.In(kind)!;
        object plain = create.Invoke([source.FullString]), builder = create.Invoke([source.FullString]);
        MethodInvoker.Create(configure).Invoke(callback, builder);
        if (!Equals(NpgsqlNames.BuilderString.ValueOf(builder), NpgsqlNames.BuilderString.ValueOf(plain)))
        {
            throw new InvalidOperationException(
                $"{subject} changes the connection string, but UseCcr takes its connections from the data source of "
                + $"{source.Database.Name}. Put those settings into the connection string of AddPostgreSql.");
        }

        string? problem = FindMissing(
            SourceFeatures.OfBuilder(builder).Except(SourceFeatures.OfBuilder(plain)), source, subject, call);
        if (problem is null)
        {
            Accepted.AddOrUpdate(callback, source);
        }

        return problem;
    }

    private static string? FindMissing(
        IEnumerable<string> wanted, JoiningDataSource source, string subject, string? call)
    {
        string[] missing = [.. wanted.Where(one => !SourceFeatures.Of(source.Database.Source).Contains(one))];
        if (missing.Length == 0)
        {
            return null;
        }

        string?[] calls = call is null ? [.. missing.Select(SourceFeatures.CallFor)] : [call];
        string body = calls.Contains(null) ? "{ /* the same calls */ }" : $"source.{string.Join('.', calls)}";
        return $"{subject} would have no effect, because UseCcr takes its connections from Ccr's data source. That "
            + $"source lacks {string.Join(", ", missing)}. In AddCcr, write "
            + $"AddPostgreSql(\"{source.Database.Name}\", configure: source => {body}).";
    }
}
