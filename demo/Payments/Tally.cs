namespace Ccr.Demo.Payments;

/// <summary>The comparison of the provider's ledger with the shop's databases.</summary>
/// <param name="Orders">The orders in the database.</param>
/// <param name="Refunded">The charges that were refunded.</param>
/// <param name="Rejected">The charges that came after their refunds.</param>
/// <param name="Neither">The charges that have neither an order nor a refund.</param>
/// <param name="Unpaid">The orders whose charge is refunded or missing.</param>
/// <param name="WrongReceipts">The payments whose number of receipts is not their number of orders.</param>
/// <param name="WrongOrders">Orders that are doubled, confirmed and missing, or only in one database.</param>
public sealed record Tally(
    int Orders, int Refunded, int Rejected, int Neither, int Unpaid, int WrongReceipts, int WrongOrders)
{
    /// <summary>True if nothing is wrong.</summary>
    public bool Holds => (Neither, Unpaid, WrongReceipts, WrongOrders) == (0, 0, 0, 0);

    /// <summary>Compares the records.</summary>
    /// <param name="payments">The provider's ledger.</param>
    /// <param name="orders">The rows of the orders, with the keys of their payments.</param>
    /// <param name="receipts">The payment of each receipt.</param>
    /// <param name="confirmed">The orders that the shop has confirmed to its customers.</param>
    /// <param name="sold">The number of sales in the stock's database.</param>
    public static Tally Of(
        IReadOnlyDictionary<string, Payment> payments, (int Id, string Payment)[] orders, string[] receipts,
        IEnumerable<int> confirmed, int sold)
    {
        ILookup<string, int> ordersOf = orders.ToLookup(one => one.Payment, one => one.Id);
        ILookup<string, string> receiptsOf = receipts.ToLookup(payment => payment);
        HashSet<string> charged = [.. payments.Where(one => one.Value == Payment.Charged).Select(one => one.Key)];
        HashSet<int> ids = [.. orders.Select(one => one.Id)];
        return new Tally(
            orders.Length,
            payments.Values.Count(one => one == Payment.Refunded),
            payments.Values.Count(one => one == Payment.Rejected),
            charged.Count(key => !ordersOf.Contains(key)),
            orders.Count(one => !charged.Contains(one.Payment)),
            receipts.Union(ordersOf.Select(one => one.Key))
                .Count(key => receiptsOf[key].Count() != ordersOf[key].Count()),
            orders.Length - ids.Count + confirmed.Count(id => !ids.Contains(id)) + Math.Abs(sold - orders.Length));
    }
}
