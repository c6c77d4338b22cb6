using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>The middleware for any WSGI application, around Django 6 with its pool.</summary>
[Trait("Category", "Long")]
[Needs($"{CurrentPython} {Wheel}")]
public sealed class WsgiTests(Stage stage) : FrameworkTest(stage)
{
    protected override int RollbackHooks => 0;

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await folder.InstallWheelAsync();
        return [Prerequisites.Find(CurrentPython), "wsgi_app.py"];
    }
}
