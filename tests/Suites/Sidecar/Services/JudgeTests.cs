using System.Net;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>What a service's sidecar makes of its program's response. The mutation tests run this class.</summary>
public sealed class JudgeTests
{
    [Theory]
    [InlineData(200, "used", "stays")]
    [InlineData(303, "used", "stays")]
    [InlineData(200, "read", "stays")]
    [InlineData(307, "read", "stays")]
    [InlineData(200, "echoed", "stays")]
    [InlineData(200, "", "outside")]
    [InlineData(303, "", "outside")]
    [InlineData(307, "", "undone")]
    [InlineData(308, "used", "undone")]
    [InlineData(400, "used", "undone")]
    [InlineData(499, "used unfinished", "undone")]
    [InlineData(200, "used unfinished", "fails")]
    [InlineData(200, "used failed", "fails")]
    [InlineData(409, "used failed", "fails")]
    [InlineData(500, "used", "fails")]
    public async Task The_status_and_the_work_decide(int status, string facts, string verdict)
    {
        using Attempt attempt = new(CancellationToken.None);
        using HttpResponseMessage response = new((HttpStatusCode)status);
        string[] has = facts.Split(' ');
        await (has.Contains("used") ? attempt.UseAsync(() => Task.CompletedTask) : Task.CompletedTask);
        _ = has.Contains("echoed") && response.Headers.TryAddWithoutValidation(Work.Header, "token");
        _ = has.Contains("failed") ? attempt.Fail("A call got no response.") : null;
        if (has.Contains("unfinished"))
        {
            attempt.LeaveUnfinished(new InvalidOperationException("A statement has failed."));
        }

        bool stays = false;
        Exception? error = Record.Exception(() => stays = ServingRelay.Judge(response, attempt, has.Contains("read")));

        Assert.Equal(verdict, error switch
        {
            null => stays ? "stays" : "undone",
            CcrRefusedException { Refusal.Code: RefusalCode.EffectOutside } => "outside",
            _ => "fails",
        });
    }

    [Fact]
    public void A_500_has_the_programs_last_error_as_its_reason()
    {
        using Attempt attempt = new(CancellationToken.None) { LastError = new IOException("A conflict.") };
        using HttpResponseMessage response = new(HttpStatusCode.InternalServerError);

        Assert.Same(attempt.LastError, Record.Exception(() => ServingRelay.Judge(response, attempt, isRead: false)));
    }
}
