using Ccr.Protocol;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Sidecar.Messages;

/// <summary>Turns the setting Sidecar:Messages into an outbox, with a local handler for each receiver.</summary>
internal static class MessageSetup
{
    private const string Setting = $"{SidecarOptions.Section}:{nameof(SidecarOptions.Messages)}";

    /// <summary>The receiver of a destination.</summary>
    public static string NameOf(string destination) => destination.Split('/', 2)[0];

    /// <exception cref="ArgumentException">A setting is wrong. The message says what to do.</exception>
    public static void Add(IServiceCollection services, IConfiguration all, SidecarOptions options)
    {
        if (options.Messages is not { } database)
        {
            return;
        }

        string[] databases = [.. all.GetSection("Ccr:Databases").GetChildren().Select(one => one.Key)];
        if (!databases.Contains(database, StringComparer.OrdinalIgnoreCase))
        {
            throw new ArgumentException(NearestWord.Sentence(
                $"{Setting} names the database '{database}', and there is none", database, databases,
                "name one of Ccr:Databases."));
        }

        string? own = options.Program is null ? null : all["Ccr:Application"];
        string[] names =
            [.. all.GetSection("Ccr:Services").GetChildren().Select(one => one.Key).Append(own).OfType<string>()];
        if (names is [])
        {
            throw new ArgumentException(
                $"{Setting} needs a receiver. Set Ccr:Application and Sidecar:Program, or name one in Ccr:Services.");
        }

        services.AddCcr(ccr =>
        {
            ccr.AddOutbox(database).Routes.HandlerOf = NameOf;
            ccr.Routes.Advice = "write NAME/PATH, where NAME is Ccr:Application or a name in Ccr:Services.";
            foreach (string name in names.Distinct())
            {
                ccr.AddHandler(name, (runtime, message, cancel) => runtime.Setup.Container!
                    .GetRequiredService<MessageDelivery>().DeliverAsync(message, isOwn: name == own, cancel));
            }
        });
        services.AddSingleton<MessageDelivery>().AddSingleton<SentMessages>().AddSingleton<CompensationRequests>();
        services.AddHostedService(container => container.GetRequiredService<SentMessages>());
    }
}
