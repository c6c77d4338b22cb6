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
        // The list goes to standard output. The runtime closes DOTNET_JitStdOutFile at exit while a background
        // compilation may still write to it, which aborts the process.
        await user.In().RunAsync($$"""
            export DOTNET_JitDisasmSummary=1
            {{folder}}/ccr-node --node tokyo --data tokyo >ccr-node.jit &
            soon grep 'ccrctl --data .* status' ccr-node.jit
            {{folder}}/ccrctl --data tokyo run 'tokyo.files:alice write 100' >ccrctl.jit
            {{folder}}/ccr-sidecar --help >ccr-sidecar.jit
            kill $!; wait
            """);

        Assert.Contains("JIT compiled", File.ReadAllText(Path.Combine(user.Home, "ccr-node.jit")));
        Assert.All(s_limits, tool => Assert.InRange(
            OwnMethod().Count(File.ReadAllText(Path.Combine(user.Home, $"{tool.Key}.jit"))), 0, tool.Value));
    }

    /// <summary>The first compilation of a method that is not generic.</summary>
    [GeneratedRegex(@"JIT compiled (Ccr\.|Program)[^[(\n]*\(.*Tier0")]
    private static partial Regex OwnMethod();
}
