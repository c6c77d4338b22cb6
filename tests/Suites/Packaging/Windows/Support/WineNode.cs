using Ccr.Platforms.Support;

namespace Ccr.Windows.Support;

/// <summary>A ccr-node under wine, which can be started again.</summary>
internal sealed class WineNode(Wine wine, string name, params string[] more) : NodeProgram(name, more)
{
    public override string Data => $@"C:\Ccr Büro\{Name}-{Port}";

    public override int Killed => Wine.Killed;

    protected override Running Start(string[] command, string? failpoint) =>
        wine.Start(command, ("CCR_FAILPOINT", failpoint));

    protected override string PathOf(string file) => wine.OnLinux($@"{Data}\files\{file}");
}
