using Ccr.Brokers.Tests.Features;
using Ccr.Client;
using Ccr.Messaging;
using Microsoft.Extensions.DependencyInjection;
using Wolverine;
using Wolverine.Runtime;

namespace Ccr.Brokers.Tests;

/// <summary>Each scenario runs with Wolverine's own transaction and with Ccr's. Rows and messages must agree.</summary>
[Trait("Category", "Long")]
public sealed class WolverineFeatureTests(FeatureShop ccr, OwnTransactionShop own)
    : IClassFixture<FeatureShop>, IClassFixture<OwnTransactionShop>
{
    [Theory]
    [InlineData(typeof(Plain), 1, "1 0: sent 1 0")]
    [InlineData(typeof(Plain), -1, "0 0: ")]
    [InlineData(typeof(Caught), 2, "0 0: ")]
    [InlineData(typeof(Raising), 3, "1 0: event 1 0")]
    [InlineData(typeof(Raising), -3, "0 0: ")]
    [InlineData(typeof(Inserting), 4, "1 1: ")]
    [InlineData(typeof(Inserting), -4, "0 0: ")]
    [InlineData(typeof(Abstracted), 5, "1 0: ")]
    [InlineData(typeof(Rescheduling), 6, "1 0: sent 1 0")]
    [InlineData(typeof(Scheduling), 7, "1 0: scheduled 1 0")]
    [InlineData(typeof(Scheduling), -7, "0 0: ")]
    [InlineData(typeof(Committing), 8, "1 0: after 1 0")]
    [InlineData(typeof(Committing), -8, "0 0: ")]
    [InlineData(typeof(Local), 9, "1 0: ")]
    [InlineData(typeof(Starting), 10, "1 0: sent 1 0")]
    [InlineData(typeof(Starting), -10, "0 0: ")]
    public async Task A_feature_has_the_same_result_in_both_transactions(Type message, int id, string expected)
    {
        string[] results = await Task.WhenAll(((FeatureShop[])[own, ccr]).Select(async shop =>
        {
            await shop.Application.MessageBus().SendAsync(Activator.CreateInstance(message, id)!);
            await DrainAsync(shop);
            await (message == typeof(Committing) && id > 0 ? shop.UntilArrivedAsync(id, 1) : Task.CompletedTask);
            return $"{await shop.RowsAsync(id)}: {string.Join(", ", shop.Arrived(id))}";
        }));

        Assert.Equal([expected, expected], results);
    }

    [Theory]
    [InlineData("own", 11, "1 0: sent 1 0")]
    [InlineData("own", -11, "0 0: ")]
    [InlineData("invoked", 12, "1 0: sent 1 0")]
    [InlineData("invoked", -12, "0 0: ")]
    public async Task An_HTTP_endpoint_has_the_same_result_with_both(string path, int id, string expected)
    {
        using HttpClient client = new();
        foreach (FeatureShop shop in (FeatureShop[])[own, ccr])
        {
            using HttpResponseMessage response =
                await client.PostAsync(new Uri($"{shop.Application.Urls.Single()}/{path}/{id}"), null);
            await (id > 0 ? shop.UntilArrivedAsync(id, 1) : DrainAsync(shop));

            Assert.Equal(id > 0, response.IsSuccessStatusCode);
            Assert.Equal(expected, $"{await shop.RowsAsync(id)}: {string.Join(", ", shop.Arrived(id))}");
        }
    }

    [Fact]
    public async Task The_members_of_a_batch_are_marked_in_its_commit_and_take_effect_once()
    {
        Envelope[] members = [.. Enumerable.Range(21, 3).Select(id => EnvelopeOf(new Batched(id)))];
        foreach (FeatureShop shop in (FeatureShop[])[own, ccr])
        {
            foreach (Envelope member in members)
            {
                await shop.Application.MessageBus().SendAsync(member.Message!);
            }

            await DrainAsync(shop);
            Assert.Equal("1 0 1 0", $"{await shop.RowsAsync(21)} {await shop.RowsAsync(23)}");
        }

        await ccr.UntilAsync(() => Task.FromResult(ccr.Calls.Contains("unhandled 0")));
        members[0].Id = Guid.Parse(await ccr.Server.ScalarAsync(
            "SELECT id FROM wolverine.wolverine_incoming_envelopes WHERE message_type LIKE '%Batched'", "orders"));
        await Runtime.EnqueueDirectlyAsync([members[0], EnvelopeOf(new Batched(24))]);
        await ccr.UntilAsync(async () => await ccr.RowsAsync(24) == "1 0");
        await DrainAsync(ccr);
        Assert.Equal("1 0", await ccr.RowsAsync(21));
    }

    [Fact]
    public async Task Each_listener_without_a_durable_inbox_handles_one_event_once()
    {
        Guid id = Guid.NewGuid();
        foreach (string queue in (string[])["local://first", "local://second", "local://second"])
        {
            Envelope copy = EnvelopeOf(new Repeated(30));
            (copy.Id, copy.Destination) = (id, new Uri(queue));
            await Runtime.EnqueueDirectlyAsync([copy]);
            await ccr.UntilAsync(() => Task.FromResult(copy.Status == EnvelopeStatus.Handled));
        }

        Assert.Equal("2 0", await ccr.RowsAsync(30));
    }

    /// <summary>The first listener has handled the event under release 3ea278a1. The second has not.</summary>
    [Fact]
    public async Task The_derived_row_of_a_release_marks_a_duplicate()
    {
        const string Table = "wolverine.wolverine_incoming_envelopes";
        string row = await File.ReadAllTextAsync(
            Path.Combine(ThisBuild.RepositoryRoot, "tests/Suites/Compatibility/Released/3ea278a1/wolverine.json"));
        await ccr.Server.ExecuteAsync(
            $"INSERT INTO {Table} SELECT * FROM json_populate_record(NULL::{Table}, '{row}')", "orders");

        foreach ((string queue, string rows) in new[] { ("local://first", "0 0"), ("local://second", "1 0") })
        {
            Envelope copy = EnvelopeOf(new Repeated(3_100));
            (copy.Id, copy.Destination) = (new Guid("00000000-0000-0000-0000-000000000031"), new Uri(queue));
            await Runtime.EnqueueDirectlyAsync([copy]);
            await ccr.UntilAsync(() => Task.FromResult(copy.Status == EnvelopeStatus.Handled));
            Assert.Equal(rows, await ccr.RowsAsync(3_100));
        }
    }

    [Fact]
    public async Task A_handler_has_its_own_timeout_and_isolation_level()
    {
        await ccr.Application.MessageBus().InvokeAsync(new Configured(62));

        Assert.Contains("serializable", ccr.Calls);
    }

    [Fact]
    public void The_start_names_an_endpoint_whose_context_nothing_saves() =>
        Assert.Equal(["ItemEndpoints.Unsaved: a context or a session in an endpoint"], WarningShop.WarningsOf(ccr));

    [Fact]
    public void The_libraries_have_the_members_of_the_name_table() => Assert.All(
        MessagingNames.Rows.Except([MessagingNames.CapMySqlStorage]),
        use => Assert.Null(use.ProblemIn(System.Reflection.Assembly.Load(use.Library))));

    private IWolverineRuntime Runtime => ccr.Application.Services.GetRequiredService<IWolverineRuntime>();

    private static Task DrainAsync(FeatureShop shop) => shop.UntilAsync(async () => await shop.Server.ScalarAsync(
        "SELECT count(*) FROM wolverine.wolverine_incoming_envelopes WHERE status <> 'Handled'", "orders") == "0");

    private Envelope EnvelopeOf(object message) => ccr.Application.MessageBus().PreviewSubscriptions(message).Single();
}
