namespace Ccr.Mutations.Tests;

/// <summary>The application simulator finds each mutation of the database path.</summary>
public sealed class ApplicationFaultTests
{
    [Fact]
    [Trait("Category", "Long")]
    public Task Every_seeded_fault_is_found() =>
        SeededFaultTests.AssertFoundAsync(fault => fault.Detector == Detector.Application, "application-mutations");
}
