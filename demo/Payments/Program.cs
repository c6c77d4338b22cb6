using System.Runtime.InteropServices;
using Ccr.Demo.Payments;

if (args is ["shop", .. var settings])
{
    await Shop.RunAsync(settings);
    return 0;
}

if (args.Length > 0)
{
    Console.Error.WriteLine("./ccr demo payments");
    Console.Error.WriteLine("  A shop charges its customers at a mock provider, which delays some charges.");
    Console.Error.WriteLine("  The shop, its replica and its databases are killed meanwhile.");
    return args is ["--help" or "-h"] ? 0 : 2;
}

using CancellationTokenSource interrupted = new();
using PosixSignalRegistration onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt);
using PosixSignalRegistration onTermination = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt);
try
{
    Console.WriteLine("""
        Starting two PostgreSQL servers, a mock payment provider, and a shop with a replica (demo/Payments/Shop.cs).
        After their charges, some orders fail, and some meet a conflict and are retried. Some charges come too late.

        """);
    Tally tally = await new Campaign(Console.WriteLine, interrupted.Token).RunAsync();
    Console.WriteLine($"""

        The shop has {tally.Orders} orders. The provider has refunded {tally.Refunded} other charges.
        Charges that came after their refunds, and were rejected: {tally.Rejected}
        Charges with neither an order nor a refund: {tally.Neither}
        Orders whose charge is refunded or missing: {tally.Unpaid}
        Missing or repeated receipts: {tally.WrongReceipts}   lost, split or doubled orders: {tally.WrongOrders}
        {(tally.Holds ? "Every charge has its order or its refund, and never both." : "FAILED")}
        """);
    return tally.Holds ? 0 : 1;
}
catch (Exception) when (interrupted.IsCancellationRequested) // Ctrl-C also ends the shops and the servers
{
    Console.Error.WriteLine("demo: interrupted.");
    return 130;
}
catch (Exception e) when (e is MissingPrerequisiteException or TimeoutException or InvalidOperationException)
{
    Console.Error.WriteLine($"demo: {e.Message}");
    return 1;
}

void Interrupt(PosixSignalContext signal)
{
    signal.Cancel = true; // the servers are stopped first, and their directories removed
    interrupted.Cancel();
}
