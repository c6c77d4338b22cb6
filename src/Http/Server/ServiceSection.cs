using Ccr.Client.Settings;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Http;

/// <summary>Reads the section "CcrService" from a host's configuration.</summary>
internal static class ServiceSection
{
    /// <exception cref="InvalidOperationException">A value cannot be read; the message gives the form.</exception>
    public static void Bind(CcrServiceOptions options, IServiceProvider services)
    {
        const string Section = CcrServiceOptions.Section;
        SettingsReader reader = new(
            services.GetRequiredService<IConfiguration>().GetSection(Section).AsEnumerable(),
            SettingShape.Section().With(SettingShape.Of(typeof(CcrServiceOptions)), Section));
        reader.Report(SettingsLog.To(services.GetService<ILogger<CcrService>>()));
        new ConfigurationBuilder().AddInMemoryCollection(reader.Values).Build().GetSection(Section).Bind(options);
    }
}
