using Ccr.AtomicActionLog.Tests;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Storage.Tests;

/// <summary>Runs the tests, or a program that a test starts. Those begin with a verb.</summary>
internal static class Program
{
    public static async Task<int> Main(string[] args) => args switch
    {
        ["append", string directory, string first] => AppendingProgram.Run(directory, first),
        [[not '-', ..], ..] => await ChildProgram.RunAsync(args),
        _ => await SuiteProgram.Main(args),
    };
}
