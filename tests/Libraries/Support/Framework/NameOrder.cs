using Xunit.Abstractions;

namespace Ccr.TestSupport;

/// <summary>Runs collections by name. xunit's own order is random, so a failure could not be repeated.</summary>
public sealed class NameOrder : ITestCollectionOrderer
{
    /// <inheritdoc/>
    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderBy(collection => collection.DisplayName, StringComparer.Ordinal);
}
