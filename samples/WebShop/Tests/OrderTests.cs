using System.Net;

namespace WebShop.Tests;

/// <summary>Tests the shop over HTTP, with real transactions over both databases.</summary>
[Collection("PostgreSQL")] // only for a fixture that starts the server: classes may run in parallel
public sealed class OrderTests(ShopFactory shop) : IClassFixture<ShopFactory>
{
    [Theory]
    [InlineData(3, HttpStatusCode.OK, 7)]
    [InlineData(11, HttpStatusCode.Conflict, 10)]
    public async Task OrderChangesBothDatabasesOrNeither(int quantity, HttpStatusCode status, int left)
    {
        await shop.ResetAsync();
        using HttpClient client = shop.CreateClient();

        using HttpResponseMessage response = await client.PostAsync($"/orders/bicycle/{quantity}", null);

        Assert.Equal(status, response.StatusCode);
        Assert.Equal(response.IsSuccessStatusCode, await client.GetStringAsync("/orders") != "[]");
        Assert.Contains($"\"inStock\":{left}", await client.GetStringAsync("/stock"));
        Assert.Equal("Healthy", await client.GetStringAsync("/health"));
    }
}
