using System.Data.Common;
using System.Reflection;
using Ccr.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Ccr.Messaging;

/// <summary>Ccr's name for the database of CAP's tables.</summary>
internal sealed record CapDatabase(string Name);

/// <summary>
/// Gives CAP's storage the connections of Ccr's database, unless the storage has its own. UseEntityFramework looks for
/// connections in the provider's options, where a context with UseCcr has none. The options type of each storage is in
/// a separate package.
/// </summary>
internal sealed class StorageConnection<TOptions>(IServiceProvider services) : IPostConfigureOptions<TOptions>
    where TOptions : class
{
    public void PostConfigure(string? name, TOptions options)
    {
        Type type = typeof(TOptions);
        if (type.Assembly.GetName().Name?.StartsWith("DotNetCore.CAP.", StringComparison.Ordinal) != true
            || !MessagingNames.StorageOptions.IsNameOf(type.BaseType)
            || MessagingNames.StorageString.In(type) is not PropertyInfo text)
        {
            return;
        }

        PropertyInfo? source = MessagingNames.StorageSource.In(type) as PropertyInfo;
        if (text.GetValue(options) is null or "" && source?.GetValue(options) is null)
        {
            DbDataSource own = services.GetRequiredService<CcrRuntime>()
                .Database(services.GetRequiredService<CapDatabase>().Name).Source;
            if (source?.PropertyType.IsInstanceOfType(own) == true)
            {
                source.SetValue(options, own);
            }
            else
            {
                text.SetValue(options, own.ConnectionString);
            }
        }
    }
}
