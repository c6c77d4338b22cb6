using System.Collections;
using System.Data.Common;
using System.Reflection;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.EntityFrameworkCore.PrivateApi;

/// <summary>
/// Lists what has been configured on an Npgsql data source, so that two sources can be compared. Callbacks count only
/// by their presence.
/// </summary>
internal static class SourceFeatures
{
    private const string Mappings = "the type mappings of ", Types = "MapEnum or MapComposite for ";
    private const string Json = "ConfigureJsonOptions";

    private static readonly ConditionalWeakTable<DbDataSource, HashSet<string>> Known = [];

    /// <summary>The features of a source, which include those that every source has.</summary>
    public static HashSet<string> Of(DbDataSource source) => Known.GetValue(source, static one =>
    {
        NpgsqlNames.Features.Require(one.GetType().Assembly);
        return In(NpgsqlNames.Configuration.ValueOf(one)!);
    });

    /// <summary>
    /// The features of a builder. No source is built, because that would call a provider of passwords.
    /// </summary>
    public static HashSet<string> OfBuilder(object builder)
    {
        NpgsqlNames.Features.Require(builder.GetType().Assembly);
        DbConnectionStringBuilder keywords = (DbConnectionStringBuilder)NpgsqlNames.BuilderKeywords.ValueOf(builder)!;
        keywords.Remove("Password"); // Npgsql rejects these beside a provider
        keywords.Remove("Passfile");
        object inner = NpgsqlNames.InnerBuilder.ValueOf(builder)!;
        return In(((ITuple)NpgsqlNames.Prepare.InvokerFor(inner)!.Invoke(inner)!)[1]!);
    }

    public static bool IsAboutTypes(string feature) => feature == Json
        || feature.StartsWith(Mappings, StringComparison.Ordinal)
        || feature.StartsWith(Types, StringComparison.Ordinal);

    /// <summary>The call of NpgsqlDataSourceBuilder that gives a feature, or null if that is not known.</summary>
    public static string? CallFor(string feature) => feature switch
    {
        $"{Mappings}JsonDynamic" => "EnableDynamicJson()",
        $"{Mappings}TupledRecord" => "EnableRecordsAsTuples()",
        $"{Mappings}Unmapped" => "EnableUnmappedTypes()",
        Json => $"{Json}(/* the same options */)",
        _ => null,
    };

    /// <summary>True if a source has MapEnum for an enum, or EnableUnmappedTypes.</summary>
    public static bool Maps(DbDataSource source, Type type) =>
        Of(source).Contains($"{Types}{type}") || Of(source).Contains($"{Mappings}Unmapped");

    private static HashSet<string> In(object configuration)
    {
        HashSet<string> features = [];
        foreach (object resolver in (IEnumerable)NpgsqlNames.Resolvers.ValueOf(configuration)!)
        {
            Type factory = resolver.GetType().DeclaringType ?? resolver.GetType();
            features.Add(Mappings + factory.Name.Replace("TypeInfoResolverFactory", "", StringComparison.Ordinal));
            if (NpgsqlNames.JsonOptions.IsTypeOf(resolver) && NpgsqlNames.JsonOptions.ValueOf(resolver)
                != NpgsqlNames.DefaultJsonOptions.StaticValueIn(resolver.GetType()))
            {
                features.Add(Json);
            }

            foreach (object mapping in NpgsqlNames.UserMappings.ValueOf(resolver) as IEnumerable<object> ?? [])
            {
                features.Add($"{Types}{NpgsqlNames.MappedType.ValueOf(mapping)}");
            }
        }

        AddSettings(features, configuration, "");
        return features;
    }

    /// <summary>
    /// Adds the properties of the configuration, and of its groups for logging, tracing and type loading.
    /// </summary>
    private static void AddSettings(HashSet<string> features, object settings, string group)
    {
        foreach (PropertyInfo property in NpgsqlNames.AllSettings.AllIn(settings.GetType()).OfType<PropertyInfo>())
        {
            object? value = property.GetMethod is { IsStatic: false } ? property.GetValue(settings) : null;
            if (value is Delegate or string or IEnumerable<string>)
            {
                features.Add(group + property.Name);
            }
            else if (value is bool isOn)
            {
                features.Add($"{group}{property.Name} = {isOn}");
            }
            else if (value is ILogger and not NullLogger)
            {
                features.Add("UseLoggerFactory");
            }
            else if (group.Length == 0 && value is not null && property.PropertyType is { IsClass: true } type
                && type.Assembly == settings.GetType().Assembly)
            {
                AddSettings(features, value, $"{property.Name}.");
            }
        }
    }
}
