using System.Runtime.InteropServices;
using Ccr.Demo.Languages;

if (args.Length > 0)
{
    Console.Error.WriteLine("./ccr demo languages");
    Console.Error.WriteLine("  A Node.js shop has a Python service charge for its orders, each with its sidecar.");
    Console.Error.WriteLine("  The programs, their sidecars and a database server are killed meanwhile.");
    return args is ["--help" or "-h"] ? 0 : 2;
}

using CancellationTokenSource interrupted = new();
using PosixSignalRegistration onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt);
using PosixSignalRegistration onTermination = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt);
try
{
    Console.WriteLine("""
        Starting a Node.js shop (demo/Languages/shop.mjs) and a Python service (demo/Languages/billing.py).
        Each has a pool, a sidecar and a PostgreSQL server. An order and its charge are one transaction.

        """);
    Tally tally = await new Campaign(Console.WriteLine).RunAsync(
        [[Victim.Shop], [Victim.Billing], [Victim.ShopSidecar], [Victim.BillingSidecar], [Victim.AccountsServer]],
        interrupted.Token);
    Console.WriteLine($"""

        The shop saw {tally.Committed} commits and {tally.Failed} rollbacks. It cancels every tenth order.
        Orders whose outcome it did not learn: {tally.Unknown}
        The databases have {tally.Orders} orders and {tally.Charges} charges, and nothing is in doubt.
        Split orders: {tally.Split}   doubled orders: {tally.Doubled}   wrong reports: {tally.Misreported}
        Ordinary writes on the same pools: {tally.Notes}   lost or doubled: {tally.WrongNotes}
        {(tally.Holds ? "Every order has its charge, and every charge has its order." : "FAILED")}
        """);
    return tally.Holds ? 0 : 1;
}
catch (Exception) when (interrupted.IsCancellationRequested) // Ctrl-C also ends the programs and the servers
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
