using System.Collections.Concurrent;
using System.Reflection;
using System.Text.RegularExpressions;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Ccr.TestSupport;

/// <summary>
/// xunit, with a missing prerequisite reported as a skip. xunit 2 can skip only by a constant in the test's attribute,
/// and most prerequisites are found missing by a shared fixture. tests/Suites/AssemblyInfo.cs selects this.
/// </summary>
public sealed partial class SkippingFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    /// <summary>VSTest and xunit's adapter each block a thread of the pool until the run ends.</summary>
    private const int RunnerThreads = 2;

    /// <summary>
    /// Gives the tests as many threads as an application has. On two cores they would have none, and every
    /// continuation could wait seconds for the pool to grow.
    /// </summary>
    static SkippingFramework()
    {
        ThreadPool.GetMinThreads(out int workers, out int completions);
        ThreadPool.SetMinThreads(workers + RunnerThreads, completions);

        // The tests' logs need no volume. Child processes inherit this.
        Environment.SetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER", "false");
    }

    /// <inheritdoc/>
    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    /// <summary>The sentence of Platform.RequireLinuxOrWindows.</summary>
    [GeneratedRegex("((?:A|The) [A-Za-z ]+) needs Linux or Windows: on this system")]
    private static partial Regex Refusal();

    private sealed class Executor(AssemblyName name, ISourceInformationProvider sources, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(name, sources, diagnostics)
    {
        protected override void RunTestCases(
            IEnumerable<IXunitTestCase> testCases, IMessageSink sink, ITestFrameworkExecutionOptions options)
        {
            List<IXunitTestCase> runnable = [];
            List<(IXunitTestCase, string)> skipped = [];
            foreach (IXunitTestCase testCase in testCases)
            {
                if (UnmetNeed(testCase.TestMethod) is { } reason)
                {
                    skipped.Add((testCase, reason));
                }
                else
                {
                    runnable.Add(testCase);
                }
            }

            options.SetValue("xunit.execution.SynchronousMessageReporting", (bool?)true); // for the CostRecorder
            base.RunTestCases(runnable, new SkippingSink(new CostRecorder(sink), skipped), options);
        }

        private static string? UnmetNeed(ITestMethod test)
        {
            Type type = test.TestClass.Class.ToRuntimeType();
            IEnumerable<NeedsAttribute> needs =
            [
                .. type.Assembly.GetCustomAttributes<NeedsAttribute>()
                    .Where(need => type.FullName!.StartsWith(need.Namespace, StringComparison.Ordinal)),
                .. type.GetCustomAttributes<NeedsAttribute>(),
                .. test.Method.ToRuntimeMethod().GetCustomAttributes<NeedsAttribute>(),
            ];
            try
            {
                Prerequisites.Require([.. needs.SelectMany(need => need.Prerequisites.Split(' '))]);
                return null;
            }
            catch (MissingPrerequisiteException missing)
            {
                return missing.Message;
            }
        }
    }

    /// <summary>Reports the tests that were left out, and those that a missing prerequisite made fail.</summary>
    private sealed class SkippingSink(IMessageSink inner, List<(IXunitTestCase Test, string Reason)> skipped)
        : LongLivedMarshalByRefObject, IMessageSink
    {
        private readonly ConcurrentDictionary<Guid, bool> _collectionsWithSkips = new();

        public bool OnMessage(IMessageSinkMessage message)
        {
            if (message is ITestAssemblyStarting)
            {
                bool goesOn = inner.OnMessage(message); // first: runners know no test's name before it
                skipped.ForEach(one => ReportSkipped(one.Test, one.Reason));
                return goesOn;
            }

            if (message is ITestFailed failed && ReasonToSkip(failed) is { } reason)
            {
                _collectionsWithSkips[failed.TestCollection.UniqueID] = true;
                return inner.OnMessage(new TestSkipped(failed.Test, reason));
            }

            // A fixture that could not start has nothing to clean up.
            return (message is ITestClassCleanupFailure or ITestCollectionCleanupFailure
                    && _collectionsWithSkips.ContainsKey(((ITestCollectionMessage)message).TestCollection.UniqueID))
                || inner.OnMessage(message);
        }

        /// <summary>
        /// A part without portable code refuses to start, in this process or in a child. A blocked call of the C
        /// library is no such refusal: it shows a gap in the portable code, and fails the test.
        /// </summary>
        private static string? ReasonToSkip(ITestFailed failed) =>
            Array.IndexOf(failed.ExceptionTypes, typeof(MissingPrerequisiteException).FullName) is >= 0 and int i
                ? failed.Messages[i]
            : !Prerequisites.IsLinux && Refusal().Match(string.Join('\n', failed.Messages)) is { Success: true } part
                ? MissingPrerequisiteException.ForLinux(part.Groups[1].Value.ToLowerInvariant()).Message
            : null;

        private void ReportSkipped(IXunitTestCase testCase, string reason)
        {
            XunitTest test = new(testCase, testCase.DisplayName);
            inner.OnMessage(new TestCaseStarting(testCase));
            inner.OnMessage(new TestStarting(test));
            inner.OnMessage(new TestSkipped(test, reason));
            inner.OnMessage(new TestFinished(test, 0, ""));
            inner.OnMessage(new TestCaseFinished(testCase, 0, testsRun: 1, testsFailed: 0, testsSkipped: 1));
        }
    }
}
