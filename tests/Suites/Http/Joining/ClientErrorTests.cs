using System.Data.Common;
using Dapper;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http.Tests.Joining;

/// <summary>A write outside RunAsync needs a successful status, because a filter can hide an error.</summary>
[Trait("Category", "Long")]
public sealed class ClientErrorTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    private HttpContext _request = null!;

    [Fact]
    public async Task Only_whole_work_stays_after_a_4xx()
    {
        await AskAsync(Middle, "CREATE FUNCTION sell(id int) RETURNS void LANGUAGE sql AS 'INSERT INTO t VALUES (id)'");
        Middleware = (next, http) =>
        {
            _request = http;
            return next();
        };
        foreach (Func<Func<Task>, Task> call in (Func<Func<Task>, Task>[])[PostAsync, CallAsync])
        {
            foreach (string way in (string[])["OpenAsync", "UseCcr", "the outbox", "a service"])
            {
                Assert.Contains("outside RunAsync", (await DeclineAsync(call, () => Ways.All[way](0)))?.Message);
            }

            Assert.NotNull(await DeclineAsync(call, () => ExecuteAsync("SELECT sell(0)")));
            int row = NewRow();
            Assert.Null(await DeclineAsync(call, async () =>
            {
                await ExecuteAsync("SELECT cos(0), count(*) FROM t");
                await Ways.All["RunAsync"](row);
                await using DbTransaction own = await (await Ccr.OpenAsync("own")).BeginTransactionAsync();
                await InsertAsync(Ccr, 0);
                await own.RollbackAsync();
            }));
            Assert.Equal((1, 0), (await CountAsync(Middle, row), await CountAsync(Middle, 0)));
        }

        async Task ExecuteAsync(string sql) => await (await Ccr.OpenAsync("own")).ExecuteAsync(sql);
    }

    /// <summary>The caller ignores the status, and commits.</summary>
    private async Task<Exception?> DeclineAsync(Func<Func<Task>, Task> call, Func<Task> work) =>
        await Record.ExceptionAsync(() => Caller.RunAsync(_ => Record.ExceptionAsync(() => call(async () =>
        {
            await work();
            if (_request.Features.Get<IServerCallContextFeature>() is { } grpc)
            {
                grpc.ServerCallContext.Status = new(StatusCode.InvalidArgument, "Declined.");
            }
            else
            {
                _request.Response.StatusCode = StatusCodes.Status422UnprocessableEntity;
            }
        })).AsTask()));
}
