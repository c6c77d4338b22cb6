using System.Data.Common;
using System.Globalization;
using System.Net;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>What a caller or a handler can do in its transaction.</summary>
/// <param name="Open">Opens the application's database.</param>
/// <param name="Http">The program's HTTP client.</param>
/// <param name="AddressOf">The URL of "SERVICE/PATH".</param>
/// <param name="Token">Null in .NET, and outside a transaction.</param>
public sealed record Work(Func<Task<DbConnection>> Open, HttpClient Http, Func<string, Uri> AddressOf, string? Token)
{
    public const string Header = "ccr-transaction";

    public Task InsertAsync(string id) => ScalarAsync($"INSERT INTO ledger VALUES ('{id}')");

    /// <summary>Locks the one row of the table "counter" until the transaction ends.</summary>
    public Task CountAsync() => ScalarAsync("UPDATE counter SET n = n + 1");

    public async Task<string> ScalarAsync(string sql)
    {
        await using DbConnection connection = await Open();
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        return Convert.ToString(await command.ExecuteScalarAsync(), CultureInfo.InvariantCulture) ?? "";
    }

    public HttpRequestMessage Request(string method, string target, HttpContent? content = null)
    {
        HttpRequestMessage request = new(HttpMethod.Parse(method), AddressOf(target)) { Content = content };
        if (Token is not null)
        {
            request.Headers.Add(Header, Token);
        }

        return request;
    }

    /// <summary>Sends a request, and returns any response.</summary>
    public async Task<Reply> SendAsync(HttpRequestMessage request, CancellationToken cancellation = default)
    {
        using HttpResponseMessage response = await Http.SendAsync(request, cancellation);
        return new Reply((int)response.StatusCode, await response.Content.ReadAsStringAsync(cancellation));
    }

    /// <inheritdoc cref="SendAsync(HttpRequestMessage, CancellationToken)"/>
    public Task<Reply> SendAsync(string method, string target) => SendAsync(Request(method, target));

    /// <summary>Sends a POST that must succeed, and returns the response's body.</summary>
    public async Task<string> CallAsync(string target)
    {
        Reply reply = await SendAsync("POST", target);
        return reply.Status < 400
            ? reply.Text
            : throw new HttpRequestException($"{target}: {reply}", null, (HttpStatusCode)reply.Status);
    }
}

/// <summary>A response's status and body.</summary>
public sealed record Reply(int Status, string Text);
