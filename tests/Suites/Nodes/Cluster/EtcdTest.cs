using Ccr.AtomicActions.Contract;
using Ccr.Ccrctl;
using Microsoft.Extensions.Logging.Testing;

namespace Ccr.Clustering.Tests;

/// <summary>A test with an etcd of its own. Each store stands for one process.</summary>
public abstract class EtcdTest(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly List<ClusterStore> _stores = [];

    internal LocalEtcd Etcd { get; private set; } = null!;

    internal TcpProxy Proxy { get; } = new();

    internal FakeLogger<EtcdTest> Log { get; } = new();

    internal string Folder { get; } = TestFolder.Create().FullName;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public virtual async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_stores.Select(store => store.DisposeAsync().AsTask()));
        Proxy.Dispose();
        Etcd?.Dispose();
        output.WriteLine(string.Join('\n', Log.Lines().TakeLast(20)));
        foreach (string file in Directory.GetFiles(Folder, "*.txt"))
        {
            output.WriteLine($"{file}:\n{string.Join('\n', File.ReadLines(file).TakeLast(12))}");
        }

        Directory.Delete(Folder, recursive: true);
    }

    /// <summary>A single member needs no time for its election.</summary>
    internal LocalEtcd NewEtcd(int members = 1, params string[] flags) => Etcd = new LocalEtcd(members)
    {
        Flags = members > 1 ? flags : ["--heartbeat-interval=20", "--election-timeout=100", .. flags],
    };

    internal ClusterOptions Options(string? urls = null) =>
        new ClusterOptions { Etcd = [urls ?? Etcd.Urls], LeaseMs = 2_000 }.Check();

    internal NodeLayout Layout(string node) => new(Path.Combine(Folder, node));

    internal ClusterStore Store(string node, ClusterOptions? options = null, IEtcd? etcd = null)
    {
        options ??= Options();
        ClusterConnection cluster = new(options, etcd ?? new EtcdClient(options), Log, TimeProvider.System);
        _stores.Add(new ClusterStore(cluster, new ClusterMember(node, Layout(node)) { HasDirectory = false }));
        return _stores[^1];
    }

    /// <summary>A store whose node has a directory, which outlives the process.</summary>
    internal ClusterStore StoreOnDisk(string node)
    {
        Layout(node).Prepare();
        _stores.Add(new ClusterStore(new ClusterConnection(Options(), Log), new ClusterMember(node, Layout(node))));
        return _stores[^1];
    }

    /// <summary>Waits for a problem with that text in the store's health report, and returns its cause.</summary>
    internal static Task<string> ReportedAsync(ClusterStore store, string text) => EventuallyAsync(() =>
    {
        HealthFindings findings = new(store.Member.Name, null);
        store.CheckAsync(findings, Wait.Token()).GetAwaiter().GetResult();
        return findings.ToReport().Problems.FirstOrDefault(one => one.Cause.Contains(text))?.Cause;
    });

    internal static Task<ClusterSlot> ClaimAsync(ClusterStore store) => EventuallyAsync(store.TryClaimName);

    internal static Task<ClusterSlot> TakeOverAsync(ClusterStore store, string node) =>
        EventuallyAsync(() => store.TryTakeOver(node));

    /// <summary>A single request may time out on a loaded machine.</summary>
    internal static async Task<T> EventuallyAsync<T>(Func<T?> attempt)
        where T : class
    {
        (T? result, string last) = (null, "");
        await Until.TrueAsync(
            async () =>
            {
                try
                {
                    result = await Task.Run(attempt);
                }
                catch (EtcdException e)
                {
                    last = e.Message;
                }

                await Task.Delay(TimeSpan.FromMilliseconds(result is null ? 100 : 0));
                return result is not null;
            },
            () => $"a {typeof(T).Name}. {last}",
            Wait.Limit * 2);
        return result!;
    }

    internal static AtomicActionId ActionOf(ClusterSlot slot, int counter) =>
        new(AeTitle.Of(slot.Log.Self.Node), Suffix.OfCounter(slot.Log.Self.Epoch, (ulong)counter));

    /// <summary>One flush.</summary>
    internal static Task CommitAsync(ClusterSlot slot, params IEnumerable<int> counters) => Task.Run(() =>
    {
        counters.ToList().ForEach(one => slot.Log.Append(new LogCommit(ActionOf(slot, one), null, null, [], [])));
        slot.Log.Force();
    }).WaitAsync(Wait.Limit * 3);

    internal static int[] DecisionsOf(ClusterSlot slot) => [.. slot.Log.Recovered.Cast<LogCommit>()
        .Select(commit => commit.Action.Suffix.TryGetCounter(out _, out ulong counter) ? (int)counter : 0)];

    /// <summary>What the slot's next owner finds.</summary>
    internal async Task<int[]> SurvivorsAsync(ClusterSlot slot, ClusterOptions? options = null)
    {
        slot.Dispose();
        return DecisionsOf(await TakeOverAsync(Store("next", options), slot.Node));
    }

    internal Task<string> LoggedAsync(string text) => Log.WaitForAsync(text, seconds: 60);

    internal static async Task<(int Code, string Text)> CtlAsync(params string[] arguments)
    {
        using StringWriter text = new();
        Terminal terminal = new(text, text, TextReader.Null, interactive: false);
        return (await Task.Run(() => CommandLine.RunAsync(arguments, terminal, Wait.Token())), text.ToString());
    }

    /// <summary>Repeats a command until its output matches.</summary>
    internal static async Task<string> CtlUntilAsync(string pattern, params string[] arguments)
    {
        string text = "";
        await Until.TrueAsync(
            async () =>
            {
                await Task.Delay(TimeSpan.FromMilliseconds(text.Length > 0 ? 200 : 0));
                return System.Text.RegularExpressions.Regex.IsMatch(text = (await CtlAsync(arguments)).Text, pattern);
            },
            () => $"'{pattern}' from ccrctl {string.Join(' ', arguments)}:\n{text}",
            Wait.Limit * 4);
        return text;
    }
}
