using System.Reflection;
using Xunit.Sdk;

namespace Ccr.WindowsApp;

/// <summary>Runs classes of tests in this process: the usual host needs an SDK for Windows.</summary>
internal static class TestRunner
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <param name="library">The file with the tests.</param>
    /// <param name="names">Its classes; with '-' before it, the beginning of a test's name that is left out.</param>
    /// <returns>How many failed.</returns>
    public static async Task<int> RunAsync(string library, string[] names)
    {
        Type[] all = Assembly.LoadFrom(library).GetExportedTypes();
        int passed = 0, failed = 0;
        foreach (MethodInfo test in names.Where(name => name[0] != '-')
            .SelectMany(name => all.Single(type => type.Name == name).GetRuntimeMethods())
            .Where(method => method.IsDefined(typeof(FactAttribute)))
            .Where(method => !names.Any(name => $"-{method.Name}".StartsWith(name, StringComparison.Ordinal))))
        {
            foreach (object[] row in test.GetCustomAttributes<DataAttribute>()
                .SelectMany(data => data.GetData(test)).DefaultIfEmpty([]))
            {
                if (await Record.ExceptionAsync(() => Task.Run(() => RunAsync(test, row)).WaitAsync(Limit)) is { } why)
                {
                    failed++;
                    Console.WriteLine($"FAILED {test.DeclaringType!.Name}.{test.Name}({string.Join(',', row)}): {why}");
                }
                else
                {
                    passed++;
                    Console.WriteLine($"{DateTime.Now:T} {test.DeclaringType!.Name}.{test.Name}");
                }
            }
        }

        Console.WriteLine($"{passed} passed, {failed} failed");
        return failed;
    }

    private static async Task RunAsync(MethodInfo test, object[] row)
    {
        object tests = Activator.CreateInstance(test.DeclaringType!)!;
        using IDisposable? ended = tests as IDisposable;
        IAsyncLifetime? life = tests as IAsyncLifetime;
        await (life?.InitializeAsync() ?? Task.CompletedTask);
        try
        {
            await (test.Invoke(tests, BindingFlags.DoNotWrapExceptions, null, row, null) as Task ?? Task.CompletedTask);
        }
        finally
        {
            await (life?.DisposeAsync() ?? Task.CompletedTask);
        }
    }
}
