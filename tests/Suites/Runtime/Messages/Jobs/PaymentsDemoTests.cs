using Ccr.Demo.Payments;

namespace Ccr.Runtime.Tests.Messages.Jobs;

/// <summary>./ccr demo payments, and the check of its ledger.</summary>
public sealed class PaymentsDemoTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task Every_charge_has_its_order_or_its_refund_after_the_kills()
    {
        Prerequisites.Require("postgres");
        ProcessResult demo = await new TestCommand(
            "dotnet", ThisBuild.OutputOf("Ccr.Demo.Payments", "ccr-demo-payments.dll")).RunAsync();

        output.WriteLine(demo.Output);
        Assert.Matches("has [1-9][0-9]+ orders. The provider has refunded [1-9]", demo.Output);
        Assert.Contains("Every charge has its order or its refund", demo.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Payment.Charged, 1, 1, 1, true, true)]
    [InlineData(Payment.Charged, 1, 1, 1, false, true)]
    [InlineData(Payment.Refunded, 0, 0, 0, false, true)]
    [InlineData(Payment.Rejected, 0, 0, 0, false, true)]
    [InlineData(Payment.Charged, 0, 0, 0, false, false)]
    [InlineData(Payment.Refunded, 1, 1, 1, true, false)]
    [InlineData(Payment.Cancelled, 1, 1, 1, true, false)]
    [InlineData(Payment.Refunded, 0, 0, 0, true, false)]
    [InlineData(Payment.Refunded, 0, 1, 0, false, false)]
    [InlineData(Payment.Charged, 1, 0, 1, true, false)]
    [InlineData(Payment.Charged, 1, 2, 1, true, false)]
    [InlineData(Payment.Charged, 1, 1, 0, true, false)]
    [InlineData(Payment.Charged, 2, 2, 2, true, false)]
    public void The_tally_finds_each_kind_of_failure(
        Payment payment, int orders, int receipts, int sold, bool isConfirmed, bool holds) => Assert.Equal(
        holds,
        Tally.Of(
            new Dictionary<string, Payment> { ["key"] = payment }, [.. Enumerable.Repeat((7, "key"), orders)],
            [.. Enumerable.Repeat("key", receipts)], isConfirmed ? [7] : [], sold).Holds);
}
