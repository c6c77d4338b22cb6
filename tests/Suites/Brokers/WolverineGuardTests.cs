using Ccr.Brokers.Tests.Support;
using Ccr.Client;
using Npgsql;
using Wolverine;

namespace Ccr.Brokers.Tests;

/// <summary>Beside Wolverine's own transaction, nothing commits on its own unless the code says so.</summary>
[Trait("Category", "Long")]
public sealed class WolverineGuardTests(GuardShop shop) : IClassFixture<GuardShop>
{
    public static TheoryData<Type, string> Handlers => new()
    {
        { typeof(AutoJob), "AutoApplyTransactions" },
        { typeof(MarkedJob), "[Transactional]" },
        { typeof(AttributeJob), "AutoApplyTransactions" },
        { typeof(LightJob), "[Transactional]" },
        { typeof(DriverJob), "AutoApplyTransactions" },
        { typeof(SagaJob), "its saga" },
        { typeof(EntitySagaJob), "its saga" },
    };

    [Theory]
    [MemberData(nameof(Handlers))]
    public async Task A_handler_may_read_elsewhere_but_not_write(Type message, string reason)
    {
        int id = shop.NextId();
        foreach (Beside write in (Beside[])
            [Beside.Writes, Beside.WritesSameDatabase, Beside.WritesWithContext, Beside.InvokesWriter])
        {
            Exception? refusal = await Record.ExceptionAsync(() => InvokeAsync(message, id, write));

            Assert.Contains($"because of {reason}", refusal?.GetBaseException().Message, StringComparison.Ordinal);
            Assert.Equal("0 0", await shop.RowsAsync(id));
        }

        await InvokeAsync(message, id, Beside.Reads);
        await shop.UntilAsync(async () => await shop.RowsAsync(id) == "1 0");
    }

    [Fact]
    public async Task The_rule_holds_for_a_handler_that_is_invoked_under_Suppress()
    {
        int id = shop.NextId();

        await shop.Ccr.RunAsync(async _ =>
        {
            using (CcrAmbient.EnterNothing())
            {
                await Assert.ThrowsAsync<InvalidOperationException>(
                    () => InvokeAsync(typeof(AutoJob), id, Beside.Writes));
                await InvokeAsync(typeof(AutoJob), id, Beside.WritesDeclared);
            }
        });

        Assert.Equal("1 1", await shop.RowsAsync(id));
    }

    [Theory]
    [InlineData(Beside.WritesInFunction)]
    [InlineData(Beside.WritesWithNpgsql)]
    public async Task The_server_rejects_a_write_that_Ccr_cannot_see(Beside write)
    {
        int id = shop.NextId();

        PostgresException refusal =
            await Assert.ThrowsAsync<PostgresException>(() => InvokeAsync(typeof(AutoJob), id, write));

        Assert.Equal((PostgresErrorCodes.ReadOnlySqlTransaction, "0 0"), (refusal.SqlState, await shop.RowsAsync(id)));
    }

    [Theory]
    [InlineData(typeof(AutoJob), Beside.WritesInRun)]
    [InlineData(typeof(AutoJob), Beside.WritesDeclared)]
    [InlineData(typeof(SagaJob), Beside.WritesInRun)]
    [InlineData(typeof(EntitySagaJob), Beside.WritesInRun)]
    public async Task A_write_that_names_another_transaction_commits(Type message, Beside write)
    {
        int id = shop.NextId();

        await shop.Application.MessageBus().SendAsync(Activator.CreateInstance(message, id, write)!);

        await shop.UntilAsync(async () => await shop.RowsAsync(id) == "1 1");
    }

    [Theory]
    [InlineData(false, "1 1")]
    [InlineData(true, "0 1")]
    public async Task The_methods_after_the_transaction_may_write(bool fails, string rows)
    {
        int id = shop.NextId();

        await shop.Application.MessageBus().InvokeAsync(new Logged(id, fails));

        Assert.Equal(rows, await shop.RowsAsync(id));
    }

    [Theory]
    [InlineData(Beside.Reads, "True 1 0")]
    [InlineData(Beside.Writes, "False 0 0")]
    public async Task An_endpoint_follows_the_same_rule(Beside does, string expected)
    {
        int id = shop.NextId();
        using HttpClient client = new();

        using HttpResponseMessage response =
            await client.PostAsync(new Uri($"{shop.Application.Urls.Single()}/jobs/{id}/{does}"), null);

        Assert.Equal(expected, $"{response.IsSuccessStatusCode} {await shop.RowsAsync(id)}");
    }

    private Task InvokeAsync(Type message, int id, Beside does) =>
        shop.Application.MessageBus().InvokeAsync(Activator.CreateInstance(message, id, does)!);
}
