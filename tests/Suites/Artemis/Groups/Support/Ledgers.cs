using Ccr.Artemis.Groups.Support;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Tests.Groups.Support;

/// <summary>Lines of bash that start the services of tests/Programs/Ledgers.</summary>
internal static class Ledgers
{
    internal const string JavaProgram = "openjdk-25/bin/java", ValkeyProgram = "valkey-9/bin/valkey-server";

    /// <summary>A port and a store must follow.</summary>
    internal static string Node => Shell.Line(Prerequisites.Find("node"), PathOf("orders.mjs"));

    internal static string Java => Shell.Line(Prerequisites.Find(JavaProgram), PathOf("VirtualOrders.java"));

    internal static string Dotnet =>
        Shell.Line(ThisBuild.Dotnet, PathOf("Ccr.Ledgers.dll"), "--Logging:LogLevel:Default=Warning");

    /// <summary>It starts the server in the background, and waits until that has loaded its file.</summary>
    internal static string Valkey(string options = "") =>
        $"{Shell.Line(Prerequisites.Find(ValkeyProgram))} --appendonly yes --loglevel warning {options} & "
        + $"until [ \"$({Shell.Line(Prerequisites.Find(ValkeyProgram)[..^"server".Length] + "cli")} ping 2>&1)\" "
        + "= PONG ]; do sleep 0.2; done";

    internal static string PathOf(string file) => ThisBuild.OutputOf("Ccr.Ledgers", file);

    internal static string AwaitPort(int port) =>
        $"until grep -q ':{port:X4} 0*:0000 0A' /proc/net/tcp /proc/net/tcp6; do sleep 0.2; done";
}
