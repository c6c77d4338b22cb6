namespace Ccr.CcrManager.Tests;

/// <summary>The nodes tokyo and osaka. osaka is in the settings of tokyo.</summary>
public abstract class TwoCheckedNodes : IAsyncLifetime
{
    private protected CheckedNode Tokyo { get; } = new("tokyo");

    private protected CheckedNode Osaka { get; } = new("osaka");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await Tokyo.DisposeAsync();
        await Osaka.DisposeAsync();
    }

    protected async Task StartAsync()
    {
        await Osaka.StartAsync();
        await Tokyo.StartAsync(Osaka);
    }

    /// <summary>Returns when transactions work in both directions.</summary>
    protected async Task StartLinkedAsync(bool hasTls = false)
    {
        if (hasTls)
        {
            Tokyo.CreateCertificate();
            Osaka.CreateCertificate();
            Tokyo.Trust(Osaka);
            Osaka.Trust(Tokyo);
        }

        await StartAsync();
        await Tokyo.FindsAsync(Osaka.FileServer);
        await Osaka.FindsAsync(Tokyo.FileServer);
    }
}
