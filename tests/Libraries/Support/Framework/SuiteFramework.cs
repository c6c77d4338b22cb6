using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

namespace Ccr.TestSupport.Framework;

/// <summary>
/// xunit, with <see cref="PrerequisiteSkips"/>. xunit itself skips only from within a test: it starts the fixtures
/// before it runs a test's attributes, and a fixture that skips fails all its tests.
/// </summary>
public sealed class SuiteFramework : XunitTestFramework
{
    /// <inheritdoc/>
    protected override ITestFrameworkExecutor CreateExecutor(Assembly assembly) =>
        new Executor(new XunitTestAssembly(assembly, configFilePath: null));

    private sealed class Executor(IXunitTestAssembly assembly) : XunitTestFrameworkExecutor(assembly)
    {
        public override ValueTask RunTestCases(
            IReadOnlyCollection<IXunitTestCase> testCases, IMessageSink executionMessageSink,
            ITestFrameworkExecutionOptions executionOptions, CancellationToken cancellationToken)
        {
            PrerequisiteSkips skips = new(executionMessageSink, testCases);
            return base.RunTestCases(skips.Runnable, skips, executionOptions, cancellationToken);
        }
    }
}
