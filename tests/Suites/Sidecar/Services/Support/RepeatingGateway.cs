namespace Ccr.Sidecar.Tests.Services;

/// <summary>Sends a request that has its header twice, and passes on only the second response.</summary>
internal sealed class RepeatingGateway : DelegatingHandler
{
    public const string Header = "test-repeat";

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.Headers.Contains(Header))
        {
            using HttpResponseMessage first = await base.SendAsync(request, cancellationToken);
            await first.Content.CopyToAsync(Stream.Null, cancellationToken);
        }

        return await base.SendAsync(request, cancellationToken);
    }
}
