namespace Ccr.Mutations.Tests;

/// <summary>The application simulator finds each mutation of a transaction across services.</summary>
public sealed class ServiceFaultTests
{
    [Fact]
    [Trait("Category", "Long")]
    public Task Every_seeded_fault_is_found() =>
        SeededFaultTests.AssertFoundAsync(fault => fault.Detector == Detector.Services, "service-mutations");
}
