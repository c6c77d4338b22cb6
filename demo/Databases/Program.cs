using System.Runtime.InteropServices;
using Ccr.Demo.Sales;

if (args.Length > 0)
{
    Console.Error.WriteLine("./ccr demo databases");
    Console.Error.WriteLine("  Runs the README's program on two PostgreSQL servers, and kills it during two commits.");
    return args is ["--help" or "-h"] ? 0 : 2;
}

using CancellationTokenSource interrupted = new();
using PosixSignalRegistration onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt);
using PosixSignalRegistration onTermination = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt);
try
{
    Console.WriteLine("Starting two PostgreSQL servers, orders and stock, in temporary directories.");
    await using PostgreSqlCluster orders = await PostgreSqlCluster.StartNewAsync();
    await using PostgreSqlCluster stock = await PostgreSqlCluster.StartNewAsync();
    SalesDatabases databases = new(orders, stock, "shop");
    await databases.CreateAsync();
    Console.WriteLine("The README's program (samples/Sales/Program.cs) writes each sale to both.");
    await ShowAsync(databases, isDecided: true);
    await ShowAsync(databases, isDecided: false);
    Console.WriteLine("\nEach sale is in both databases or in neither, and no lock is left.");
    return 0;
}
catch (Exception) when (interrupted.IsCancellationRequested) // Ctrl-C also ends the program and the servers
{
    Console.Error.WriteLine("demo: interrupted.");
    return 130;
}
catch (Exception e) when (e is MissingPrerequisiteException or TimeoutException or InvalidOperationException)
{
    Console.Error.WriteLine($"demo: {e.Message}");
    return 1;
}

async Task ShowAsync(SalesDatabases databases, bool isDecided)
{
    Console.WriteLine($"\nkill -9 {(isDecided ? "between the two commits" : "before the first commit")} of a sale:");
    SalesState killed = await databases.KillInCommitAsync(isDecided, interrupted.Token);
    Console.WriteLine($"  {killed}");
    await databases.RestartAsync(interrupted.Token);
    SalesState recovered = await databases.ReadAsync();
    if (recovered != new SalesState(killed.Orders, killed.Orders, 0) || !await databases.HaveSameSalesAsync())
    {
        throw new InvalidOperationException($"FAILED: the databases are wrong after the restart. {recovered}");
    }

    Console.WriteLine($"The next start {(isDecided ? "commits that sale in stock too" : "rolls that sale back")}:");
    Console.WriteLine($"  {recovered}");
}

void Interrupt(PosixSignalContext signal)
{
    signal.Cancel = true; // the servers are stopped first, and their directories removed
    interrupted.Cancel();
}
