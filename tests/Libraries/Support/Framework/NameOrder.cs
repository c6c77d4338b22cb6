using Xunit.Sdk;
using Xunit.v3;

namespace Ccr.TestSupport;

/// <summary>Runs tests by name. xunit's own order depends on the checkout's path, so it differs in CI.</summary>
public sealed class NameOrder : ITestCollectionOrderer, ITestClassOrderer, ITestMethodOrderer
{
    /// <inheritdoc/>
    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection =>
        [.. testCollections.OrderBy(one => one.TestCollectionDisplayName, StringComparer.Ordinal)];

    /// <inheritdoc/>
    public IReadOnlyCollection<T?> OrderTestClasses<T>(IReadOnlyCollection<T?> testClasses)
        where T : notnull, ITestClass =>
        [.. testClasses.OrderBy(one => one?.TestClassName, StringComparer.Ordinal)];

    /// <inheritdoc/>
    public IReadOnlyCollection<T?> OrderTestMethods<T>(IReadOnlyCollection<T?> testMethods)
        where T : notnull, ITestMethod =>
        [.. testMethods.OrderBy(one => one?.MethodName, StringComparer.Ordinal)];
}
