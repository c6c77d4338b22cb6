namespace Ccr.Client.Tests;

/// <summary>A sample as a process of its own, as a user runs it.</summary>
internal static class SampleProcess
{
    public static TestProcess Start(string program, params string[] arguments) =>
        new TestCommand(["dotnet", Path.Combine(AppContext.BaseDirectory, program + ".dll"), .. arguments])
        {
            Limit = FakeManager.Patience,
        }.Start();
}
