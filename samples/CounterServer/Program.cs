using System.Net.Sockets;
using Ccr.Client;
using Ccr.Samples.CounterServer;

return args switch
{
    [string node, string directory] => await ServeAsync(node, new NodeLayout(directory), clearsManager: false),
    [string node, string directory, "--new-log"] =>
        await ServeAsync(node, new NodeLayout(directory), clearsManager: true),
    [string node, string directory, "add", string number] when int.TryParse(number, out int amount) =>
        await AddAsync(node, new NodeLayout(directory), amount),
    _ => Usage(),
};

// Runs the Server NODE.counter. It needs no clean shutdown: kill -9 is safe.
static async Task<int> ServeAsync(string node, NodeLayout layout, bool clearsManager)
{
    using Counter counter = new(Path.Combine(layout.Root, "counter.journal"));
    if (clearsManager)
    {
        counter.SetManagerSeen(null);
    }

    string path = Path.Combine(layout.Root, "counter.sock");
    using Socket listener = Requests.Listen(path);
    CcrServerOptions options = new()
    {
        Name = $"{node}.counter",
        Kind = "counter",
        Incarnation = counter.Starts,
        Addresses = [$"unix:{path}"],
        ManagerSocket = layout.ManagerSocket,
        LocationSocket = layout.LocationSocket,
        ManagerSeen = counter.ManagerSeen,
        OnManagerSeen = counter.SetManagerSeen,
        Log = Console.Error.WriteLine,
    };

    // CcrServer connects to the manager, reports the prepared branches, and then calls the counter.
    await using CcrServer server = CcrServer.Start(options, counter);
    await server.Registered;
    Console.WriteLine($"{options.Name} is at {counter.Value}");
    await Requests.ServeAsync(listener, server, counter);
    return 0;
}

// A Client, which adds to the counter in one transaction.
static async Task<int> AddAsync(string node, NodeLayout layout, int amount)
{
    string server = $"{node}.counter";
    try
    {
        await using CcrClient client = await CcrClient.ConnectAsync(layout.ManagerSocket);
        CcrOutcome outcome = await client.RunAsync(
            [server], (action, cancel) => CounterClient.AddAsync(action, server, amount, cancel));
        Console.WriteLine(outcome);
        return 0;
    }
    catch (CcrException e)
    {
        Console.Error.WriteLine(e.Message);
        return 1;
    }
}

static int Usage()
{
    Console.Error.WriteLine("Usage: counter-server NODE DATA-DIRECTORY [--new-log | add AMOUNT]");
    return 2;
}
