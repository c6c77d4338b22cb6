using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Http.Tests;

/// <summary>
/// An HttpClient sends a request without a body again when its connection was closed before the answer, and so do
/// proxies: its work is done once all the same.
/// </summary>
[Collection("World")]
public sealed class RepeatedRequestTests(World world) : IAsyncLifetime
{
    private readonly int _row = world.NewRow();
    private TestService _stock = null!;
    private ForgetfulProxy _proxy = null!;
    private HttpClient _http = null!;

    public async ValueTask InitializeAsync()
    {
        _stock = await TestService.StartAsync(world.Osaka, world.NewName("osaka"), world.Stock);
        await world.Tokyo.FindsAsync(_stock.Service.Name);
        _proxy = new ForgetfulProxy(_stock.Address, answersLost: 2);
        _http = _stock.NewClient(_proxy.Address);
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        _proxy.Dispose();
        await _stock.DisposeAsync();
    }

    [Fact]
    public async Task A_request_whose_answer_was_lost_is_done_once_and_its_answer_given_again()
    {
        await using AtomicAction action = await world.Tokyo.Client.OpenAsync();
        using HttpResponseMessage answer = await PostAsync(action, $"/count/{_row}?length=5");

        Assert.Equal(3, _proxy.Passed);
        Assert.Equal(202, (int)answer.StatusCode);
        Assert.Equal("1", Assert.Single(answer.Headers.GetValues("counted")));
        Assert.Equal("xxxxx", await answer.Content.ReadAsStringAsync());
        Assert.Null((await action.TransCloseAsync()).Refusal);
        await world.ExpectAsync(_row, 0, 1);
    }

    [Fact]
    public async Task A_replayed_response_still_names_the_overloaded_service()
    {
        await using TestService billing = await TestService.StartAsync(world.Osaka, world.NewName("osaka"), work: _ =>
        {
            TransactionContext.Locate().Request!.Branch.NoteOverload("bank");
            return Task.CompletedTask;
        });
        await world.Tokyo.FindsAsync(billing.Service.Name);
        using ForgetfulProxy proxy = new(billing.Address, answersLost: 1);
        using HttpClient http = billing.NewClient(proxy.Address);
        await using AtomicAction action = await world.Tokyo.Client.OpenAsync();
        using IDisposable entered = CcrAmbient.Enter(action);

        using HttpResponseMessage response = await http.PostAsync(new Uri("/own/0", UriKind.Relative), null);

        Assert.Equal((2, "bank"), (proxy.Passed, RetryBudget.OverloadedServiceOf(action)));
    }

    [Fact]
    public async Task An_answer_too_long_to_be_kept_is_refused_and_the_action_rolled_back()
    {
        await using AtomicAction action = await world.Tokyo.Client.OpenAsync();
        CcrRefusedException told = await Assert.ThrowsAsync<CcrRefusedException>(
            () => PostAsync(action, $"/count/{_row}?length=70000"));

        Assert.Contains("a second time", told.Message, StringComparison.Ordinal);
        CcrOutcome outcome = await action.TransCloseAsync();
        Assert.Equal(RefusalCode.AssociationLost, outcome.Refusal!.Code);
        Assert.True(CcrRetry.IsPassing(outcome.Refusal));
        await world.ExpectAsync(_row, 0, 0);
    }

    [Fact]
    public async Task Requests_of_a_service_within_its_branch_are_done_once_too()
    {
        await using TestService between = await TestService.StartAsync(
            world.Nagoya, world.NewName("nagoya"), next: _stock, nextBy: _proxy.Address);
        await world.Tokyo.FindsAsync(between.Service.Name);
        await world.Nagoya.FindsAsync(_stock.Service.Name);
        await using AtomicAction action = await world.Tokyo.Client.OpenAsync();
        using (CcrAmbient.Enter(action))
        {
            Assert.Equal(200, await between.PostAsync("relay/add", _row));
        }

        Assert.Equal(3, _proxy.Passed);
        Assert.Null((await action.TransCloseAsync()).Refusal);
        await world.ExpectAsync(_row, 0, 1);
    }

    [Fact]
    public async Task A_request_that_is_sent_on_to_another_address_is_another_one()
    {
        await using AtomicAction action = await world.Tokyo.Client.OpenAsync();
        (await PostAsync(action, $"/moved/{_row}")).EnsureSuccessStatusCode();
        (await PostAsync(action, $"/moved/{_row}")).EnsureSuccessStatusCode();
        Assert.Null((await action.TransCloseAsync()).Refusal);
        await world.ExpectAsync(_row, 0, 2);
    }

    [Theory]
    [InlineData("first second")]
    [InlineData("expired first second")]
    public async Task A_request_that_is_repeated_with_a_fresh_token_is_done_once(string tokens)
    {
        await using AtomicAction action = await world.Tokyo.Client.OpenAsync();
        using HttpClient http = new(new CcrActionHandler(_stock.Service.Name) { InnerHandler = new EachToken(tokens) })
        {
            BaseAddress = _stock.Address,
        };

        using (CcrAmbient.Enter(action))
        {
            (await http.PostAsync(new Uri($"/guarded/{_row}", UriKind.Relative), null)).EnsureSuccessStatusCode();
        }

        Assert.Null((await action.TransCloseAsync()).Refusal);
        await world.ExpectAsync(_row, 0, 1);
    }

    [Fact]
    public async Task Octets_that_arrive_twice_are_done_once()
    {
        await using AtomicAction action = await world.Tokyo.Client.OpenAsync();
        RequestContext context = await action.RequestContextAsync(_stock.Service.Name);
        using (ActionRequest request = action.BeginRequest())
        {
            byte[] octets = request.Numbered(context).ToOctets();
            await _stock.Service.RunAsync(octets, (_, stop) => TestService.AddAsync(world.Stock, _row, stop));
            await Assert.ThrowsAsync<CcrRefusedException>(() => _stock.Service.RunAsync(
                octets, (_, stop) => TestService.AddAsync(world.Stock, _row, stop)));
            request.Answered();
        }

        Assert.Null((await action.TransCloseAsync()).Refusal);
        await world.ExpectAsync(_row, 0, 1);
    }

    private async Task<HttpResponseMessage> PostAsync(AtomicAction action, string path)
    {
        using IDisposable entered = CcrAmbient.Enter(action);
        return await _http.PostAsync(new Uri(path, UriKind.Relative), null);
    }

    /// <summary>A gateway that sends a request once with each token, and gives the last answer.</summary>
    private sealed class EachToken(string tokens) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            HttpResponseMessage? answer = null;
            foreach (string token in tokens.Split(' '))
            {
                answer?.Dispose();
                request.Headers.Authorization = new("Bearer", token);
                answer = await base.SendAsync(request, cancellationToken);
            }

            return answer!;
        }
    }
}
