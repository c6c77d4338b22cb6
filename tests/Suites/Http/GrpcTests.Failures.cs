using Ccr.Client;
using Grpc.Core;
using Grpc.Net.Client;

namespace Ccr.Http.Tests;

/// <content>Handlers that fail, answers that are lost, calls that are repeated.</content>
public sealed partial class GrpcTests
{
    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_handler_that_throws_rolls_the_action_back_with_its_reason(MethodType kind)
    {
        AfterAdding(_ => throw new InvalidOperationException("the printer is on fire"));
        await Assert.ThrowsAsync<RpcException>(() => CallAsync(kind));
        Assert.False(CcrRetry.IsPassing(await RollsBackAsync("the printer is on fire")));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task So_does_one_that_sets_the_status_of_a_failure(MethodType kind)
    {
        AfterAdding(call => call.Status = new Status(StatusCode.DataLoss, "the shelf is gone"));
        await Assert.ThrowsAsync<RpcException>(() => CallAsync(kind));
        await RollsBackAsync("the shelf is gone");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_repeated_call_is_done_once_and_gets_the_first_answer(MethodType kind)
    {
        AfterAddingAwait(call =>
        {
            call.ResponseTrailers.Add("counted", "yes");
            return call.ResponseTrailers.Count == 1
                ? call.WriteResponseHeadersAsync(new Metadata { { "shelf", "7" } })
                : Task.CompletedTask;
        });
        using ForgetfulGateway gateway = new(answersLost: 2);
        GrpcAnswer answer = await CallAsync(kind, "a b", _stock.Client(gateway.Retrying));

        Assert.Equal((3, "A B"), (gateway.Passed, answer.Words));
        Assert.Equal(("7", 2), (answer.Headers.GetValue("shelf"), answer.Trailers.GetAll("counted").Count()));
        await CommitsAsync(stock: 2);
    }

    [Fact]
    public async Task An_answer_that_says_no_is_given_again_too()
    {
        int runs = 0;
        _stock.Work = (_, _) =>
            throw new RpcException(new(StatusCode.NotFound, $"{++runs}"), new Metadata { { "shelf", "7" } });
        using ForgetfulGateway gateway = new(answersLost: 1);
        RpcException told = await Assert.ThrowsAsync<RpcException>(
            () => CallAsync(MethodType.Unary, by: _stock.Client(gateway.Retrying)));
        Assert.Equal((StatusCode.NotFound, "7", 1), (told.StatusCode, told.Trailers.GetValue("shelf"), runs));
        await CommitsAsync(stock: 0);
    }

    [Theory]
    [InlineData(MethodType.Unary)]
    [InlineData(MethodType.ServerStreaming)]
    public async Task An_answer_too_long_to_be_kept_is_not_given_again(MethodType kind)
    {
        string word = new('x', 40_000);
        using ForgetfulGateway gateway = new(answersLost: 1);
        await Assert.ThrowsAsync<CcrRefusedException>(
            () => CallAsync(kind, $"{word} {word}", _stock.Client(gateway.Retrying)));
        Assert.True(CcrRetry.IsPassing(await RollsBackAsync("a second time")));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [MemberData(nameof(Kinds))]
    public async Task An_answer_that_is_lost_for_good_rolls_back(MethodType kind)
    {
        using ForgetfulGateway gateway = new(answersLost: 3);
        await Assert.ThrowsAsync<RpcException>(() => CallAsync(kind, by: _stock.Client(gateway.Retrying)));
        Assert.True(CcrRetry.IsPassing(await RollsBackAsync("ended with Unavailable")));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_call_that_is_cut_rolls_back(MethodType kind)
    {
        AfterAdding(call => call.GetHttpContext().Abort());
        await Assert.ThrowsAsync<RpcException>(() => CallAsync(kind));
        await RollsBackAsync(_stock.Name);
    }

    [Fact]
    public async Task An_answer_that_the_caller_cannot_take_rolls_back()
    {
        CallInvoker client = _stock.Client(new GrpcChannelOptions { MaxReceiveMessageSize = 2 });
        await Assert.ThrowsAsync<RpcException>(() => CallAsync(MethodType.Unary, "long", client));
        await RollsBackAsync("ResourceExhausted");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_caller_that_stops_waiting_rolls_back(MethodType kind)
    {
        AfterAddingAwait(call => _gate.Task.WaitAsync(call.CancellationToken));
        using CancellationTokenSource stop = new();
        Task calling = CallAsync(kind, options: new CallOptions(cancellationToken: stop.Token));
        await _atWork.Task.WaitAsync(Patience);
        await stop.CancelAsync();
        Assert.Equal(StatusCode.Cancelled, (await Assert.ThrowsAsync<RpcException>(() => calling)).StatusCode);
        await RollsBackAsync(_stock.Name);
    }

    [Fact]
    public async Task A_deadline_that_has_passed_is_told_as_gRPC_tells_it()
    {
        RpcException told = await Assert.ThrowsAsync<RpcException>(
            () => CallAsync(MethodType.Unary, options: new CallOptions(deadline: DateTime.UtcNow.AddSeconds(-1))));
        Assert.Equal(StatusCode.DeadlineExceeded, told.StatusCode);
    }

    [Fact]
    public async Task A_stream_that_is_not_read_to_its_end_cannot_be_committed()
    {
        using IDisposable entered = CcrAmbient.Enter(_action);
        using (var call = _stock.Client().AsyncServerStreamingCall(
            GrpcService.Method(MethodType.ServerStreaming), null, default, "a b"))
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => _action.TransCloseAsync());
            Assert.True(await call.ResponseStream.MoveNext());
        }

        await RollsBackAsync(_stock.Name);
    }

    [Fact]
    public async Task A_rollback_ends_a_handler_that_waits_for_the_next_message()
    {
        using IDisposable entered = CcrAmbient.Enter(_action);
        using var call = _stock.Client().AsyncDuplexStreamingCall(
            GrpcService.Method(MethodType.DuplexStreaming), null, default);
        await call.RequestStream.WriteAsync("a");
        Assert.True(await call.ResponseStream.MoveNext());
        await _action.RollbackAsync();
        CcrRefusedException told = await Assert.ThrowsAsync<CcrRefusedException>(() => call.ResponseStream.MoveNext());
        Assert.Contains("while the request was running", told.Message);
        await world.ExpectAsync(_row, 0, 0);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task After_a_rollback_the_caller_does_not_wait_for_a_handler_that_hangs()
    {
        AfterAddingAwait(_ => _gate.Task);
        Task calling = CallAsync(MethodType.Unary);
        await _atWork.Task.WaitAsync(Patience);
        Task undoing = _action.RollbackAsync();
        await Assert.ThrowsAsync<CcrRefusedException>(() => calling);
        _gate.SetResult();
        await undoing;
        await world.ExpectAsync(_row, 0, 0);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Calls_of_a_service_within_its_branch_keep_the_same_promise(int answersLost)
    {
        await using GrpcService between = await GrpcService.StartAsync(world.Nagoya, world.NewName("nagoya"));
        await world.Tokyo.FindsAsync(between.Name);
        await world.Nagoya.FindsAsync(_stock.Name);
        using ForgetfulGateway gateway = new(answersLost);
        between.Work = async (word, call) =>
        {
            // It passes its own context on, and hides a failure.
            CallOptions options = new([.. call.RequestHeaders.Where(header => header.IsBinary)]);
            await Record.ExceptionAsync(
                () => _stock.Client(gateway.Retrying).CallAsync(MethodType.Unary, word, options));
            return word;
        };
        await CallAsync(MethodType.Unary, by: between.Client());
        await (answersLost < 3 ? CommitsAsync(stock: 1) : RollsBackAsync("effect is unknown"));
    }
}
