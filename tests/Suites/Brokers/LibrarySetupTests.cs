using System.Collections;
using System.Reflection;
using System.Reflection.Emit;
using Ccr.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wolverine;
using Wolverine.RabbitMQ;
using Wolverine.RabbitMQ.Internal;

namespace Ccr.Brokers.Tests;

/// <summary>Wolverine and CAP are safe, or the host does not start.</summary>
[Trait("Category", "Integration")]
public sealed class LibrarySetupTests : IDisposable
{
    private readonly DirectoryInfo _folder = TestFolder.Create();

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("Wolverine", "AllowWolverineOutside")]
    [InlineData("CAP", "AllowCapOutside")]
    public async Task A_library_without_its_line_fails_the_start(string library, string optOut)
    {
        // The other library's opt-out does not count.
        using IHost host = HostWith(library, ccr => _ = library == "CAP"
            ? ccr.AllowWolverineOutside()
            : ccr.AllowCapOutside());

        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => StartCcrAsync(host));

        Assert.Matches($"^{library} .*UseCcrTransactions.*{optOut}", refusal.Message);
    }

    [Theory]
    [InlineData("Wolverine")]
    [InlineData("CAP")]
    public async Task Its_opt_out_lets_Ccr_start(string library)
    {
        using IHost host = HostWith(library, ccr => _ = library == "CAP"
            ? ccr.AllowCapOutside()
            : ccr.AllowWolverineOutside());

        await StartCcrAsync(host);

        Assert.NotNull(host.Services.GetRequiredService<CcrRuntime>().Client.Manager);
    }

    [Theory]
    [InlineData("Wolverine")]
    [InlineData("DotNetCore.CAP")]
    public async Task A_version_that_Ccr_cannot_recognize_fails_the_start(string library)
    {
        AssemblyName name = new($"{library}, Version=99.1.0.0");
        Type renamed = AssemblyBuilder.DefineDynamicAssembly(name, AssemblyBuilderAccess.RunAndCollect)
            .DefineDynamicModule(library).DefineType("Renamed", TypeAttributes.Public).CreateType();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddCcr(ccr => ccr.UseLog(_folder.FullName)).AddSingleton(renamed);
        using IHost host = builder.Build();

        Exception refusal = await Assert.ThrowsAsync<NotSupportedException>(() => StartCcrAsync(host));

        Assert.Contains($"{library}, Version=99.1.0.0", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_line_may_be_in_an_extension_of_Wolverine()
    {
        using IHost host = HostWith(
            "Wolverine", _ => { }, services => services.ConfigureWolverine(late => late.UseCcrTransactions("orders")));

        await StartCcrAsync(host);

        Assert.NotNull(host.Services.GetRequiredService<CcrRuntime>().Client.Manager);
    }

    [Fact]
    public async Task Wolverine_waits_for_the_confirms_of_each_broker_and_needs_a_store()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        builder.Services.AddCcr(ccr => ccr.UseLog(_folder.FullName)
            .AddPostgreSql("orders", server.ConnectionString("postgres")));
        builder.UseWolverine(options =>
        {
            options.Discovery.DisableConventionalDiscovery();
            options.StubAllExternalTransports();
            options.UseCcrTransactions("orders");
            options.UseRabbitMq("host=127.0.0.1;port=1").AddTenant("north", "north")
                .ConfigureChannelCreation(channel => channel.ConsumerDispatchConcurrency = 7);
            options.AddNamedRabbitMqBroker(new BrokerName("second"), factory => factory.Port = 1);
        });
        using IHost host = builder.Build();

        await host.StartAsync();

        RabbitMqTransport[] brokers =
            [.. host.Services.GetRequiredService<WolverineOptions>().Transports.OfType<RabbitMqTransport>()];
        RabbitMqTransport tenant = Assert.Single(
            from broker in brokers
            from one in ((IEnumerable)MessagingNames.Tenants.ValueOf(broker)!).Cast<object>()
            select (RabbitMqTransport)MessagingNames.TenantTransport.ValueOf(one)!);
        Assert.Equal(["True True 1", "True True 7"], brokers.Select(ChannelOf).Order());
        Assert.Equal("True True 1", ChannelOf(tenant));

        // This host has no message store, so a crash would lose a message of a transaction.
        IDestinationEndpoint queue = host.MessageBus().EndpointFor(new Uri("local://usual"));
        await queue.SendAsync(new Noted(1));
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => host.Services
            .GetRequiredService<CcrRuntime>().RunAsync(async _ => await queue.SendAsync(new Noted(2))));
        Assert.Contains("message store", refusal.Message, StringComparison.Ordinal);
        await host.StopAsync();
    }

    private static string ChannelOf(RabbitMqTransport broker)
    {
        WolverineRabbitMqChannelOptions channel = new();
        broker.ChannelCreationOptions?.Invoke(channel);
        return $"{channel.PublisherConfirmationsEnabled} {channel.PublisherConfirmationTrackingEnabled} "
            + $"{channel.ConsumerDispatchConcurrency}";
    }

    /// <summary>Only the first step of the host's start, so that the libraries need no storage and no broker.</summary>
    private static Task StartCcrAsync(IHost host) =>
        ActivatorUtilities.CreateInstance<CcrLifetime>(host.Services).StartingAsync(default);

    private IHost HostWith(string library, Action<CcrBuilder> setup, Action<IServiceCollection>? more = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddCcr(ccr => setup(ccr.UseLog(_folder.FullName)));
        if (library == "CAP")
        {
            builder.Services.AddCap(cap => cap.UsePostgreSql("Host=127.0.0.1;Port=1"));
        }
        else
        {
            builder.UseWolverine(options => options.Discovery.DisableConventionalDiscovery());
        }

        more?.Invoke(builder.Services);
        return builder.Build();
    }
}
