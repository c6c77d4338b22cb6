using System.Text.RegularExpressions;

namespace Ccr.Packages;

/// <summary>Counts Ccr's own methods that run without precompiled code in the installed tools.</summary>
internal static partial class Precompiled
{
    /// <summary>With none at all, the counts are about 3,000 and 1,000, and 17 for the sidecar's help.</summary>
    private static readonly Dictionary<string, int> s_limits =
        new() { ["ccr-node"] = 100, ["ccrctl"] = 30, ["ccr-sidecar"] = 3 };

    public static async Task AssertAsync(Newcomer user, string folder)
    {
        await user.In().RunAsync($$"""
            export DOTNET_JitDisasmSummary=1
            touch ccr-sidecar.jit # its help may compile no method at all
            DOTNET_JitStdOutFile=ccr-node.jit {{folder}}/ccr-node --node tokyo --data tokyo >node.log &
            soon grep 'ccrctl --data .* status' node.log
            DOTNET_JitStdOutFile=ccrctl.jit {{folder}}/ccrctl --data tokyo run 'tokyo.files:alice write 100'
            DOTNET_JitStdOutFile=ccr-sidecar.jit {{folder}}/ccr-sidecar --help
            kill $!; wait
            """);

        Assert.All(s_limits, tool => Assert.InRange(
            OwnMethod().Count(File.ReadAllText(Path.Combine(user.Home, $"{tool.Key}.jit"))), 0, tool.Value));
    }

    /// <summary>The first compilation of a method that is not generic.</summary>
    [GeneratedRegex(@"JIT compiled (Ccr\.|Program)[^[(\n]*\(.*Tier0")]
    private static partial Regex OwnMethod();
}
