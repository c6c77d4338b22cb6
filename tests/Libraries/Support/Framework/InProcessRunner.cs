using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Ccr.TestSupport;

/// <summary>
/// Runs tests of the entry assembly in this process, and stops at the first failure. The mutation tests use it, because
/// it is many times faster than VSTest when a test fails early.
/// </summary>
internal sealed class InProcessRunner : LongLivedMarshalByRefObject, IMessageSink
{
    private readonly List<ITestCase> _cases = [];
    private readonly TaskCompletionSource _discovered = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _passed;
    private int _failed;

    /// <summary>Runs the classes whose full name contains a text.</summary>
    /// <returns>0 if all passed, and 2 if there was no test. A failure ends the process with 1.</returns>
    public static Task<int> RunAsync(string part) => new InProcessRunner().RunAsync(Assembly.GetEntryAssembly()!, part);

    /// <inheritdoc/>
    public bool OnMessage(IMessageSinkMessage message)
    {
        switch (message)
        {
            case ITestCaseDiscoveryMessage found:
                _cases.Add(found.TestCase);
                break;
            case IDiscoveryCompleteMessage:
                _discovered.SetResult();
                break;
            case ITestPassed:
                Interlocked.Increment(ref _passed);
                break;
            case ITestFailed failed:
                Fail($"{failed.Test.DisplayName}: {string.Join(' ', failed.Messages)}");
                break;
            case IErrorMessage error:
                Fail(string.Join(' ', error.Messages));
                break;
            case ITestAssemblyFinished:
                _ended.TrySetResult();
                break;
        }

        // False would ask the runner to stop, and it sometimes stops by an exception that nobody catches.
        return true;
    }

    private void Fail(string what)
    {
        if (Interlocked.Increment(ref _failed) == 1)
        {
            Console.WriteLine($"Failed {what}");
            _ended.TrySetResult();
        }
    }

    private async Task<int> RunAsync(Assembly tests, string part)
    {
        using XunitTestFramework framework = new(this);
        using ITestFrameworkDiscoverer discoverer = framework.GetDiscoverer(Reflector.Wrap(tests));
        Options options = new();
        discoverer.Find(includeSourceInformation: false, this, options);
        await _discovered.Task;
        using ITestFrameworkExecutor executor = framework.GetExecutor(tests.GetName());
        executor.RunTests(
            [.. _cases.Where(c => c.TestMethod.TestClass.Class.Name.Contains(part, StringComparison.Ordinal))],
            this, options);
        await _ended.Task;
        Console.WriteLine($"{_passed} passed, {_failed} failed");
        if (_failed > 0)
        {
            Environment.Exit(1); // other tests still run
        }

        return _passed > 0 ? 0 : 2;
    }

    /// <summary>What xunit asks for and nobody has set, has its default.</summary>
    private sealed class Options
        : LongLivedMarshalByRefObject, ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
    {
        private readonly Dictionary<string, object?> _values = [];

        /// <inheritdoc/>
        public TValue GetValue<TValue>(string name) =>
            _values.TryGetValue(name, out object? value) ? (TValue)value! : default!;

        /// <inheritdoc/>
        public void SetValue<TValue>(string name, TValue value) => _values[name] = value;
    }
}
