namespace Ccr.Demo.Sales;

/// <summary>The number of committed sales in each database, and of prepared transactions in both.</summary>
public sealed record SalesState(long Orders, long Stock, long Prepared)
{
    /// <summary>One sale is prepared in stock. Its commit in orders is the decision.</summary>
    public bool IsInDoubt(bool isDecided) => Prepared == 1 && Orders - Stock == (isDecided ? 1 : 0);

    public override string ToString() => $"orders: {Orders} sales   stock: {Stock} sales   in doubt: {Prepared}";
}
