using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.Http.Tests;

/// <summary>Who guesses an action's number does not get into its branches.</summary>
[Collection("World")]
public sealed class ProofTests(World world)
{
    private readonly int _row = world.NewRow();

    [Fact]
    public async Task A_proof_that_was_made_up_is_refused()
    {
        await using TestService stock = await StartAsync(new(LogLevel.Warning));
        await using AtomicAction action = await world.Tokyo.Client.OpenAsync();
        RequestContext good = await action.RequestContextAsync(stock.Service.Name);
        using ActionRequest request = action.BeginRequest();
        RequestContext numbered = request.Numbered(good);

        Assert.Equal(403, await PostAsync(stock, good with { Proof = good.Proof + 1 }));
        Assert.Equal(403, await PostAsync(stock, good with { Request = numbered.Request }));
        Assert.Equal(403, await PostAsync(stock, numbered with { Request = new RequestNumber(1, 1, 0) }));
        Assert.Equal(200, await PostAsync(stock, numbered));
        request.Answered();
        Assert.Null((await action.TransCloseAsync()).Refusal);
        await world.ExpectAsync(_row, 0, 1);
    }

    [Fact]
    public async Task A_request_without_a_proof_is_refused_with_one_warning()
    {
        LogRecorder log = new(LogLevel.Warning);
        await using TestService stock = await StartAsync(log);
        await using AtomicAction action = await world.Tokyo.Client.OpenAsync();
        RequestContext good = await action.RequestContextAsync(stock.Service.Name);
        RequestContext guessed = new(good.Action, good.Branch, good.Server, good.Incarnation);

        Assert.Equal(403, await PostAsync(stock, guessed));
        Assert.Equal(403, await PostAsync(stock, guessed));

        string warning = Assert.Single(log.Messages);
        Assert.Contains("does not prove", warning, StringComparison.Ordinal);
        Assert.Null((await action.TransCloseAsync()).Refusal);
        await world.ExpectAsync(_row, 0, 0);
    }

    [Fact]
    public async Task The_key_is_not_told_to_everybody()
    {
        await using TestService stock = await StartAsync(new(LogLevel.Warning));
        await using AtomicAction action = await world.Tokyo.Client.OpenAsync();
        ServerPlace place = await action.TransOpenSubAsync(stock.Service.Name);
        string key = Assert.Single(place.Begun!.Addresses, one => one.StartsWith("key:", StringComparison.Ordinal));
        Assert.DoesNotContain(key[4..], RequestProof.Context(action.Id, place).ToText(), StringComparison.Ordinal);
        Place told = await ServerAddress.FindAsync(world.Osaka.Layout.LocationSocket, stock.Service.Name);
        Assert.Empty(told.Addresses);
    }

    private async Task<TestService> StartAsync(LogRecorder log)
    {
        TestService service = await TestService.StartAsync(world.Osaka, world.NewName("osaka"), world.Stock, log: log);
        await world.Tokyo.FindsAsync(service.Service.Name);
        return service;
    }

    private async Task<int> PostAsync(TestService service, RequestContext context)
    {
        using HttpClient raw = new() { BaseAddress = service.Address };
        using HttpRequestMessage request = new(HttpMethod.Post, $"/add/{_row}");
        request.Headers.Add(RequestContext.Header, context.ToText());
        using HttpResponseMessage answer = await raw.SendAsync(request);
        return (int)answer.StatusCode;
    }
}
