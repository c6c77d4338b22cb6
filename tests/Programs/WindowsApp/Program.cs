using System.Reflection;
using System.Runtime.Versioning;
using Ccr.WindowsApp;

[assembly: SupportedOSPlatform("windows")]

// What the group Windows has to do from within a process of Windows.
return args switch
{
    ["tests", string library, .. string[] names] => await TestRunner.RunAsync(library, names),
    ["as-user", string commandLine] => OrdinaryUser.Run(commandLine),
    ["scopes", string log, string orders, string stock, .. string[] numbers] =>
        await Shop.ScopesAsync(log, orders, stock, numbers),
    ["serve", string node, string stock] => await Shop.ServeAsync(node, stock),
    ["call", string node, string orders, string url] => await Shop.CallAsync(node, orders, url),
    // As dotnet.exe: tests start their own library, to kill it. LoadFrom also finds the assemblies beside it.
    [string library, .. string[] rest] => (int)Assembly.LoadFrom(library).EntryPoint!.Invoke(null, [rest])!,
    _ => throw new ArgumentException($"'{string.Join(' ', args)}' is not understood."),
};
