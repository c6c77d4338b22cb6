using System.Globalization;
using Ccr.Bench.Log;
using Npgsql;

namespace Ccr.Bench.Db;

/// <summary>
/// A process that runs one kind of transactions, and nothing else: the runtime compiles code for what a process does,
/// so two kinds in one process would be compared as no application runs them. Each line of its input says for how many
/// seconds and with how many Clients it runs; it answers with what it measured.
/// </summary>
internal static class LoadProcess
{
    internal const string Part = "load";

    /// <summary>A third word of a line: the manager is asked before and afterwards what it has forced.</summary>
    internal const string Counted = "counted";

    internal static async Task<int> RunAsync(LoadKind kind, DbAddresses addresses)
    {
        using LogScratch scratch = new();
        await using DbDatabases databases = new(addresses);
        await using DbNode? node = kind is >= LoadKind.Service and <= LoadKind.DecidingDecided
            ? await DbNode.StartAsync(scratch, $"load{Environment.ProcessId}", databases, kind == LoadKind.Embedded)
            : null;
        await using ScopeNode? scopes = kind >= LoadKind.ManagedScope
            ? await ScopeNode.StartAsync(Path.Combine(scratch.Root, Part), addresses)
            : null;
        using LeastScopes? least = kind == LoadKind.LeastScope ? new LeastScopes(addresses) : null;
        using LeastDecisions? decisions = kind == LoadKind.RawDecided
            ? new LeastDecisions(Path.Combine(scratch.Root, "decisions"))
            : null;
        using EfCoreRequests? requests = kind >= LoadKind.EfCreateConnection
            ? await EfCoreRequests.StartAsync(scopes!.Deciding, usesCcr: kind == LoadKind.EfUseCcr)
            : null;
        PlainScopes plain = new(addresses);
        NpgsqlDataSource[] pools = [.. databases.Sources.OfType<NpgsqlDataSource>(), .. scopes?.Sources ?? []];
        await ServeAsync(node, pools, kind switch
        {
            LoadKind.Raw when databases.IsMixed => new RawMixed(databases.Sources).RunAsync,
            LoadKind.Raw => new RawTwoPhase(databases.Sources).RunAsync,
            LoadKind.RawSure => new RawTwoPhase(databases.Sources) { Asks = true }.RunAsync,
            LoadKind.RawDecided => new RawTwoPhase(databases.Sources) { Asks = true, Decisions = decisions }.RunAsync,
            LoadKind.Service or LoadKind.Embedded => node!.Actions.RunAsync,
            LoadKind.ServiceDecided => node!.Decided.RunAsync,
            LoadKind.Deciding => node!.Deciding.RunAsync,
            LoadKind.DecidingDecided => node!.DecidingDecided.RunAsync,
            LoadKind.PlainScope => DbLoad.Of(plain.RunTwo),
            LoadKind.LeastScope => DbLoad.Of(least!.Run),
            LoadKind.ManagedScope => DbLoad.Of(scopes!.RunManaged),
            LoadKind.AssistedScope => DbLoad.Of(scopes!.RunAssisted),
            LoadKind.DecidingScope => DbLoad.Of(scopes!.RunDeciding),
            LoadKind.EfCreateConnection or LoadKind.EfUseCcr => requests!.RunAsync,
            _ => throw new ArgumentException($"Nobody runs {kind}."),
        });
        return 0;
    }

    private static async Task ServeAsync(DbNode? node, NpgsqlDataSource[] pools, Func<int, Task> transaction)
    {
        await Console.Out.WriteLineAsync("ready");
        int clientsBefore = 0;
        while (await Console.In.ReadLineAsync() is { } line)
        {
            string[] words = line.Split(' ');
            TimeSpan time = TimeSpan.FromSeconds(double.Parse(words[0], CultureInfo.InvariantCulture));
            int clients = int.Parse(words[1], CultureInfo.InvariantCulture);
            if (clients < clientsBefore)
            {
                // An application with few Clients has few connections. Were all of a warm-up left, each would take its
                // turn, and find the processor's caches cold.
                Array.ForEach(pools, pool => pool.Clear());
                NpgsqlConnection.ClearAllPools();
            }

            clientsBefore = clients;
            ForcedCounts? before = node is not null && words is [_, _, Counted] ? await node.CountsAsync() : null;
            LoadResult result = await DbLoad.RunAsync(clients, time, transaction, CancellationToken.None);
            if (before is not null)
            {
                result = result with { Forced = (await node!.CountsAsync()).Since(before) };
            }

            await Console.Out.WriteLineAsync(result.ToLine());
        }
    }
}
