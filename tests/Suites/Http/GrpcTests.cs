using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Grpc;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.Extensions.DependencyInjection;
using Status = Grpc.Core.Status;

namespace Ccr.Http.Tests;

/// <summary>
/// An action of tokyo adds 1 to a row of its own, and calls a gRPC service of osaka, which adds 1 for each word.
/// </summary>
[Collection("World")]
public sealed partial class GrpcTests(World world) : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly int _row = world.NewRow();
    private readonly TaskCompletionSource _atWork = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private GrpcService _stock = null!;
    private AtomicAction _action = null!;

    public static TheoryData<MethodType> Kinds => [.. Enum.GetValues<MethodType>()];

    public async ValueTask InitializeAsync()
    {
        _stock = await GrpcService.StartAsync(world.Osaka, world.NewName("osaka"));
        AfterAdding(_ => { });
        await world.Tokyo.FindsAsync(_stock.Name);
        _action = await world.Tokyo.Client.OpenAsync();
        using IDisposable entered = CcrAmbient.Enter(_action);
        await TestService.AddAsync(world.Orders, _row, CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        _gate.TrySetResult();
        await _action.DisposeAsync();
        await _stock.DisposeAsync();
    }

    [Theory]
    [Trait("Category", "Integration")]
    [MemberData(nameof(Kinds))]
    public async Task Calls_share_one_branch_and_are_committed_with_their_action(MethodType kind)
    {
        Metadata own = new() { { "customer", "alice" } };
        AfterAdding(call => Assert.Equal("alice", call.GetHttpContext().Request.Headers["customer"]));
        GrpcAnswer[] answers = await Task.WhenAll(
            CallAsync(kind, "a b", options: new(own)), CallAsync(kind, "c", options: new(own)));

        Assert.Equal(["A B", "C"], answers.Select(answer => answer.Words));
        Assert.Single(own);
        Assert.Equal(0, await world.ValueOfAsync("stock", _row));
        await CommitsAsync(stock: 3);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_call_is_rolled_back_with_its_action(MethodType kind)
    {
        await CallAsync(kind);
        await _action.RollbackAsync();
        await world.ExpectAsync(_row, 0, 0);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Outside_an_action_a_call_goes_as_it_is(MethodType kind)
    {
        _stock.Work = (_, call) => Task.FromResult($"{CcrAmbient.Branch is null}");
        GrpcAnswer answer = await _stock.Client().CallAsync(kind);
        Assert.Equal("True", answer.Words);
        Assert.Empty(answer.Trailers);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_status_that_says_no_after_a_write_outside_RunAsync_rolls_back(MethodType kind)
    {
        AfterAdding(call => call.Status = new Status(StatusCode.NotFound, "no such goods"));
        RpcException told = await Assert.ThrowsAsync<RpcException>(() => CallAsync(kind));
        Assert.Equal((StatusCode.NotFound, "no such goods"), (told.StatusCode, told.Status.Detail));
        await RollsBackAsync("has written outside RunAsync");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_client_of_the_factory_finds_the_action_of_a_scope(bool completes)
    {
        await _action.RollbackAsync();
        ServiceCollection services = new();
        services.AddGrpcClient<TypedClient>(o => o.Address = _stock.Address).AddCcrInterceptor(_stock.Name)
            .AddCcrActions(_stock.Name); // of no use here, and no harm
        await using ServiceProvider provider = services.BuildServiceProvider();
        await using CcrTransactions ccr = new(world.Tokyo.Client, [world.Orders]);
        using (TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled))
        {
            await provider.GetRequiredService<TypedClient>().Invoker.CallAsync(MethodType.Unary);
            await TestService.AddAsync(world.Orders, _row, CancellationToken.None);
            if (completes)
            {
                scope.Complete();
            }
        }

        await world.ExpectAsync(_row, completes ? 1 : 0, completes ? 1 : 0);
    }

    [Fact]
    public async Task A_service_of_AddCcr_joins_with_a_connection_that_it_opens_itself()
    {
        await using GrpcService one = await GrpcService.StartAsync(world.Osaka, world.NewName("osaka"), byAddCcr: true);
        await world.Tokyo.FindsAsync(one.Name);
        one.Work = async (_, call) =>
        {
            await using DbConnection stock = world.Stock.CreateConnection();
            await using DbCommand add = stock.CreateCommand();
            add.CommandText = $"UPDATE t SET v = v + 1 WHERE id = {_row} RETURNING v";
            await stock.OpenAsync(call.CancellationToken);
            return $"{await add.ExecuteScalarAsync(call.CancellationToken)}";
        };
        Assert.Equal("1 2", (await CallAsync(MethodType.DuplexStreaming, "a b", one.Client())).Words);
        Assert.Equal(0, await world.ValueOfAsync("stock", _row));
        await CommitsAsync(stock: 2);
    }

    [Fact]
    public async Task A_blocking_call_is_refused_within_an_action_only()
    {
        _stock.Work = (word, _) => Task.FromResult(word);
        string Call() => _stock.Client().BlockingUnaryCall(GrpcService.Method(MethodType.Unary), null, default, "a");
        Assert.Equal("a", await Task.Run(Call));
        using IDisposable entered = CcrAmbient.Enter(_action);
        Assert.Contains("use UnaryAsync", Assert.Throws<NotSupportedException>(Call).Message);
    }

    [Theory]
    [InlineData("no proof", StatusCode.PermissionDenied)]
    [InlineData("wrong proof", StatusCode.PermissionDenied)]
    [InlineData("another service", StatusCode.FailedPrecondition)]
    [InlineData("unreadable", StatusCode.InvalidArgument)]
    public async Task A_context_that_is_made_up_is_refused_and_the_action_goes_on(string fault, StatusCode status)
    {
        RequestContext real = await _action.RequestContextAsync(_stock.Name);
        byte[] octets = fault switch
        {
            "no proof" => (real with { Proof = null }).ToOctets(),
            "wrong proof" => (real with { Proof = real.Proof ^ 1 }).ToOctets(),
            "another service" => (real with { Server = "osaka.other" }).ToOctets(),
            _ => [1, 2, 3],
        };
        RpcException told = await Assert.ThrowsAsync<RpcException>(() => _stock.Plain().CallAsync(
            MethodType.Unary, "a", new CallOptions(new Metadata { { "ccr-action-bin", octets } })));
        Assert.Equal(status, told.StatusCode);
        await CommitsAsync(stock: 0);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_call_to_a_Server_that_nobody_knows_is_not_sent(MethodType kind)
    {
        CallInvoker client = _stock.Plain().Intercept(new CcrClientInterceptor("osaka.nobody"));
        CcrRefusedException told = await Assert.ThrowsAsync<CcrRefusedException>(() => CallAsync(kind, by: client));
        Assert.Contains("osaka.nobody", told.Message);
        Assert.False(_atWork.Task.IsCompleted);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_service_without_the_interceptor_is_found_out(MethodType kind)
    {
        await using GrpcService bare = await GrpcService.StartAsync(world.Osaka, world.NewName("osaka"), false);
        await world.Tokyo.FindsAsync(bare.Name);
        await Assert.ThrowsAsync<CcrRefusedException>(() => CallAsync(kind, by: bare.Client()));
        await RollsBackAsync("AddCcrInterceptor");
    }

    [Theory]
    [InlineData(MethodType.ClientStreaming)]
    [InlineData(MethodType.DuplexStreaming)]
    public async Task A_write_that_an_early_refusal_cancels_reports_that_refusal(MethodType kind)
    {
        await using GrpcService bare = await GrpcService.StartAsync(world.Osaka, world.NewName("osaka"), false);
        await world.Tokyo.FindsAsync(bare.Name);
        CallInvoker client = bare.Plain().Intercept(new CcrClientInterceptor(bare.Name), new CancelledWrites());
        await Assert.ThrowsAsync<CcrRefusedException>(() => CallAsync(kind, by: client));
        await RollsBackAsync("AddCcrInterceptor");
    }

    [Fact]
    public async Task A_failure_rolls_back_also_where_the_caller_uses_the_handler_of_HTTP()
    {
        AfterAdding(_ => throw new InvalidOperationException("the printer is on fire"));
        using CcrActionHandler handler = new(_stock.Name) { InnerHandler = new SocketsHttpHandler() };
        CallInvoker client = _stock.Plain(new GrpcChannelOptions { HttpHandler = handler });
        await Assert.ThrowsAsync<RpcException>(() => CallAsync(MethodType.Unary, by: client));
        await RollsBackAsync("the printer is on fire");
    }

    private void AfterAdding(Action<ServerCallContext> then) => AfterAddingAwait(call =>
    {
        then(call);
        return Task.CompletedTask;
    });

    private void AfterAddingAwait(Func<ServerCallContext, Task> then) => _stock.Work = async (word, call) =>
    {
        await TestService.AddAsync(world.Stock, _row, call.CancellationToken);
        _atWork.TrySetResult();
        await then(call);
        return word.ToUpperInvariant();
    };

    private async Task<GrpcAnswer> CallAsync(
        MethodType kind, string words = "a", CallInvoker? by = null, CallOptions options = default)
    {
        using IDisposable entered = CcrAmbient.Enter(_action);
        return await (by ?? _stock.Client()).CallAsync(kind, words, options).WaitAsync(Patience);
    }

    private async Task CommitsAsync(int stock)
    {
        Assert.Null((await _action.TransCloseAsync()).Refusal);
        await world.ExpectAsync(_row, 1, stock);
    }

    private async Task<Refusal> RollsBackAsync(string because)
    {
        CcrOutcome outcome = await _action.TransCloseAsync();
        Assert.False(outcome.IsCommitted);
        Assert.True(outcome.Refusal!.Text.Contains(because, StringComparison.Ordinal), outcome.Refusal.Text);
        await world.ExpectAsync(_row, 0, 0);
        return outcome.Refusal;
    }

    private sealed record TypedClient(CallInvoker Invoker);
}
