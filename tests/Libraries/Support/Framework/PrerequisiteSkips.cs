using System.Reflection;
using System.Text.RegularExpressions;
using Xunit.Sdk;
using Xunit.v3;

namespace Ccr.TestSupport.Framework;

/// <summary>
/// Reports a test as skipped if the machine lacks what its <see cref="NeedsAttribute"/> names, or if the test or its
/// fixture throws <see cref="MissingPrerequisiteException"/>.
/// </summary>
internal sealed partial class PrerequisiteSkips(IMessageSink runner, IEnumerable<IXunitTestCase> testCases)
    : IMessageSink
{
    private readonly ILookup<string?, IXunitTestCase> _byUnmetNeed = testCases.ToLookup(UnmetNeed);
    private readonly HashSet<string> _collectionsWithSkips = [];
    private int _leftOut, _turnedToSkips;

    /// <summary>The tests to run. The others are left out, so that their fixtures do not start.</summary>
    public IReadOnlyCollection<IXunitTestCase> Runnable => [.. _byUnmetNeed[null]];

    /// <inheritdoc/>
    public bool OnMessage(IMessageSinkMessage message)
    {
        switch (message)
        {
            case ITestAssemblyStarting:
                bool goesOn = runner.OnMessage(message);
                ReportLeftOut();
                return goesOn;
            case ITestFailed failed when ReasonToSkip(failed) is { } reason:
                _collectionsWithSkips.Add(failed.TestCollectionUniqueID);
                _turnedToSkips++;
                return runner.OnMessage(Skipped(failed, reason));
            case ITestClassCleanupFailure or ITestCollectionCleanupFailure
                when _collectionsWithSkips.Contains(((ITestCollectionMessage)message).TestCollectionUniqueID):
                return true; // a fixture that could not start has nothing to clean up
            case TestAssemblyFinished totals: // they decide the exit code
                totals.TestsFailed -= _turnedToSkips;
                totals.TestsSkipped += _turnedToSkips + _leftOut;
                totals.TestsTotal += _leftOut;
                return runner.OnMessage(totals);
            default:
                return runner.OnMessage(message);
        }
    }

    private static string? UnmetNeed(IXunitTestCase test)
    {
        Type type = test.TestClass.Class;
        IEnumerable<NeedsAttribute> needs =
        [
            .. type.Assembly.GetCustomAttributes<NeedsAttribute>()
                .Where(need => type.FullName!.StartsWith(need.Namespace, StringComparison.Ordinal)),
            .. type.GetCustomAttributes<NeedsAttribute>(),
            .. test.TestMethod.Method.GetCustomAttributes<NeedsAttribute>(),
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

    /// <summary>
    /// A part without portable code refuses to start, in this process or in a child. A blocked call of the C library is
    /// no such refusal: it shows a gap in the portable code, and fails the test.
    /// </summary>
    private static string? ReasonToSkip(ITestFailed failed)
    {
        int missing = Array.IndexOf(failed.ExceptionTypes, typeof(MissingPrerequisiteException).FullName);
        if (missing >= 0)
        {
            return failed.Messages[missing];
        }

        return !Prerequisites.IsLinux && Refusal().Match(string.Join('\n', failed.Messages)) is { Success: true } part
            ? MissingPrerequisiteException.ForLinux(part.Groups[1].Value.ToLowerInvariant()).Message
            : null;
    }

    /// <summary>The sentence of Platform.RequireLinuxOrWindows.</summary>
    [GeneratedRegex("((?:A|The) [A-Za-z ]+) needs Linux or Windows: on this system")]
    private static partial Regex Refusal();

    private static TestSkipped Skipped(ITestFailed failed, string reason) => new()
    {
        AssemblyUniqueID = failed.AssemblyUniqueID,
        TestCollectionUniqueID = failed.TestCollectionUniqueID,
        TestClassUniqueID = failed.TestClassUniqueID,
        TestMethodUniqueID = failed.TestMethodUniqueID,
        TestCaseUniqueID = failed.TestCaseUniqueID,
        TestUniqueID = failed.TestUniqueID,
        ExecutionTime = failed.ExecutionTime,
        FinishTime = failed.FinishTime,
        Output = failed.Output,
        Warnings = failed.Warnings,
        Reason = reason,
    };

    private void ReportLeftOut()
    {
        using Bus bus = new(runner);
        using CancellationTokenSource stop = new();
        foreach (IGrouping<string?, IXunitTestCase> tests in _byUnmetNeed.Where(tests => tests.Key is not null))
        {
            // A collection may have other tests, and the XML report fails if it starts twice.
            _leftOut += XunitRunnerHelper.SkipTestCases(
                bus, stop, [.. tests], tests.Key!, sendTestClassMessages: true, sendTestMethodMessages: true).Total;
        }
    }

    private sealed class Bus(IMessageSink runner) : IMessageBus
    {
        public bool QueueMessage(IMessageSinkMessage message) => runner.OnMessage(message);

        public void Dispose()
        {
        }
    }
}
