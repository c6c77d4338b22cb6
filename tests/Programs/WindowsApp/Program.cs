using System.Reflection;
using System.Runtime.Versioning;
using Ccr.WindowsApp;
using Xunit.Runner.InProc.SystemConsole;

[assembly: SupportedOSPlatform("windows")]

// What the group Windows has to do from within a process of Windows.
return args switch
{
    ["tests", .. string[] options] => await ConsoleRunner.Run(["-parallelMode", "none", .. options]),
    ["as-user", string commandLine] => OrdinaryUser.Run(commandLine),
    ["scopes", string log, string orders, string stock, .. string[] numbers] =>
        await Shop.ScopesAsync(log, orders, stock, numbers),
    ["serve", string node, string stock] => await Shop.ServeAsync(node, stock),
    ["call", string node, string orders, string url] => await Shop.CallAsync(node, orders, url),
    [string library, .. string[] rest] => RunAsDotnet(library, rest),
    _ => throw new ArgumentException($"'{string.Join(' ', args)}' is not understood."),
};

// Runs a suite that was built for Linux. LoadFrom also finds the assemblies beside it.
static int RunAsDotnet(string library, string[] arguments)
{
    Assembly program = Assembly.LoadFrom(library);
    Assembly.SetEntryAssembly(program);
    return (int)program.EntryPoint!.Invoke(null, [arguments])!;
}
