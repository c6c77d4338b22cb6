using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Ccr.ApplicationSimulation.Driver;

namespace Ccr.ApplicationSimulation.Scheduling;

/// <summary>Stands for the calls whose result depends on the machine: time, chance, files and signals.</summary>
public static class MachineRedirects
{
    private static readonly SeededRandom Seeded = new();

    [Replaces(typeof(TimeProvider), "get_System")]
    public static TimeProvider Time() => SimulatedTime.Instance;

    [Replaces(typeof(Environment), "get_TickCount64")]
    public static long TickCount() => Scheduler.Instance.NowUs / 1_000;

    [Replaces(typeof(Stopwatch))]
    public static long GetTimestamp() => Scheduler.Instance.NowUs * (Stopwatch.Frequency / 1_000_000);

    [Replaces(typeof(Stopwatch))]
    public static TimeSpan GetElapsedTime(long since) => Stopwatch.GetElapsedTime(since, GetTimestamp());

    [Replaces(typeof(DateTime), "get_UtcNow")]
    public static DateTime Date() => Scheduler.Instance.Date;

    [Replaces(typeof(DateTimeOffset), "get_UtcNow")]
    public static DateTimeOffset DateWithOffset() => Scheduler.Instance.Date;

    [Replaces(typeof(Task), "Delay")]
    public static Task Pause(int milliseconds) => SimulatedTime.Pause(TimeSpan.FromMilliseconds(milliseconds));

    [Replaces(typeof(Task))]
    public static Task WaitAsync(this Task task, TimeSpan timeout) => task.WaitAsync(timeout, SimulatedTime.Instance);

    /// <summary>A source that was created without a clock would start a real timer.</summary>
    [Replaces(typeof(CancellationTokenSource))]
    public static void CancelAfter(this CancellationTokenSource source, TimeSpan delay)
    {
        TimerOf(source) ??= SimulatedTime.Instance.CreateTimer(
            _ => source.Cancel(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        source.CancelAfter(delay);
    }

    [Replaces(typeof(Random), "get_Shared")]
    [Replaces(typeof(Random), ".ctor")]
    public static Random SharedRandom() => Seeded;

    [Replaces(typeof(RandomNumberGenerator))]
    public static byte[] GetBytes(int count)
    {
        byte[] bytes = new byte[count];
        Scheduler.Instance.Random.NextBytes(bytes);
        return bytes;
    }

    [Replaces(typeof(RandomNumberGenerator))]
    public static string GetHexString(int length, bool isLowercase) =>
        (isLowercase ? Convert.ToHexStringLower(GetBytes(length)) : Convert.ToHexString(GetBytes(length)))[..length];

    [Replaces(typeof(Guid))]
    [Replaces(typeof(Guid), "CreateVersion7")]
    public static Guid NewGuid() => new(GetBytes(16));

    /// <summary>LINQ has a random source of its own.</summary>
    [Replaces(typeof(Enumerable))]
    public static IEnumerable<TSource> Shuffle<TSource>(IEnumerable<TSource> source)
    {
        TSource[] items = [.. source];
        new Random(unchecked((int)Scheduler.Instance.NowUs)).Shuffle(items);
        return items;
    }

    /// <summary>The order of its entries would depend on hash codes, which differ between processes.</summary>
    [Replaces(typeof(ConcurrentDictionary<,>), ".ctor")]
    public static ConcurrentDictionary<TKey, TValue> NewDictionary<TKey, TValue>(IEqualityComparer<TKey>? comparer)
        where TKey : notnull =>
        new(1, 1, EqualityComparer<TKey>.Create((comparer ?? EqualityComparer<TKey>.Default).Equals, _ => 0));

    [Replaces(typeof(ConcurrentDictionary<,>), ".ctor")]
    public static ConcurrentDictionary<TKey, TValue> NewDictionary<TKey, TValue>()
        where TKey : notnull => NewDictionary<TKey, TValue>(null);

    [Replaces(typeof(Environment), "get_MachineName")]
    public static string MachineName() => Scheduler.Instance.Current!.Name;

    /// <summary>The process is in a container without a home, and with a read-only file system.</summary>
    [Replaces(typeof(Environment))]
    public static string GetFolderPath(Environment.SpecialFolder folder, Environment.SpecialFolderOption option) => "";

    [Replaces(typeof(Directory))]
    public static DirectoryInfo CreateTempSubdirectory(string? prefix) => throw new IOException("It is read-only.");

    [Replaces(typeof(DirectoryInfo))]
    public static IEnumerable<DirectoryInfo> EnumerateDirectories(this DirectoryInfo parent, string pattern) => [];

    [Replaces(typeof(PosixSignalRegistration))]
    public static PosixSignalRegistration? Create(PosixSignal signal, Action<PosixSignalContext> handler) => null;

    [Replaces(typeof(PosixSignalRegistration), "Dispose")]
    public static void Unregister(this PosixSignalRegistration? registration) => registration?.Dispose();

    [Replaces(typeof(Socket))]
    public static bool Poll(this Socket socket, int microseconds, SelectMode mode)
    {
        socket.SafeHandle.Dispose();
        return ((ModelConnection.LinkSocket)socket).Link.IsClosedByServer;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_timer")]
    private static extern ref ITimer? TimerOf(CancellationTokenSource source);

    /// <summary>It has no state, because a library may keep it from one seed to the next.</summary>
    private sealed class SeededRandom : Random
    {
        public override int Next() => Scheduler.Instance.Random.Next();

        public override int Next(int maxValue) => Scheduler.Instance.Random.Next(maxValue);

        public override int Next(int minValue, int maxValue) => Scheduler.Instance.Random.Next(minValue, maxValue);

        protected override double Sample() => Scheduler.Instance.Random.NextDouble();
    }
}
