using Ccr.Windows.Support;

namespace Ccr.Platforms.Support;

/// <summary>A ccr-node on another kind of Linux. Its data is in the directory of the tools.</summary>
internal sealed class PlatformNode(Platform platform, string tools, string name, params string[] more)
    : NodeProgram(name, more)
{
    public override string Data => Path.Combine(tools, Name);

    public override int Killed => 128 + 9;

    protected override Running Start(string[] command, string? failpoint) =>
        new(new TestCommand([platform.Runner, Path.Combine(tools, command[0]), .. command[1..]])
        {
            Environment = { ["CCR_FAILPOINT"] = failpoint },
        });

    protected override string PathOf(string file) => Path.Combine(Data, "files", file);
}
