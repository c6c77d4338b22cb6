using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http.Tests;

/// <content>A gateway that passes on only the status and the body of a response.</content>
public abstract partial class GatewayTests
{
    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 1)]
    public async Task A_gateway_may_remove_the_header(bool isRequired, int requests)
    {
        _name = world.NewName("osaka");
        await using WebApplication service = await ServeAsync(_name, $"CcrService:RequireResponseHeader={isRequired}");
        await world.Tokyo.FindsAsync(_name);
        _gateways.Handle = attempt => StripAsync(attempt, new Uri(service.Urls.Single()));

        Assert.Equal((200, "done"), await PostAsync());

        Assert.Equal(requests, _gateways.Attempts);
        await CommitsAsync(1);
        await service.StopAsync();
    }

    [Theory]
    [InlineData(204)]
    [InlineData(401)]
    [InlineData(404)]
    public async Task The_service_confirms_its_own_status(int status)
    {
        _endpoint = http => Results.StatusCode(status).ExecuteAsync(http);
        _gateways.Handle = attempt => StripAsync(attempt);

        Assert.Equal(status, (await PostAsync()).Status);

        await CommitsAsync(0);
    }

    [Theory]
    [InlineData("not forwarded")]
    [InlineData("another status")]
    [InlineData("replaced, but headers pass")]
    [InlineData("the query is cut off")]
    public async Task A_response_that_the_service_does_not_confirm_rolls_back(string fault)
    {
        _gateways.Handle = attempt => (fault, attempt.Number) switch
        {
            ("not forwarded", 1) => attempt.Http.Response.WriteAsync("done"),
            ("another status", 1) => attempt.ReplaceAsync(404),
            ("replaced, but headers pass", int number) => number == 1 ? attempt.ReplaceAsync(200) : attempt.PassAsync(),
            ("the query is cut off", > 1) => attempt.ReplaceAsync(0),
            _ => StripAsync(attempt),
        };

        await PostAsync();

        await RollsBackAsync(
            fault == "another status" ? "CcrService:RequireResponseHeader=false" : "may have taken effect");
    }

    private static async Task StripAsync(Gateways.Attempt attempt, Uri? to = null)
    {
        using HttpResponseMessage response = await attempt.ForwardAsync(to);
        attempt.Http.Response.StatusCode = (int)response.StatusCode;
        if (await response.Content.ReadAsByteArrayAsync() is [_, ..] body)
        {
            await attempt.Http.Response.Body.WriteAsync(body);
        }
    }
}
