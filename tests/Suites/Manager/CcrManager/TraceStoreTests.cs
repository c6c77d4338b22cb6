using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Operator;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.CcrManager.Tests;

public sealed class TraceStoreTests : IDisposable
{
    private static readonly AeTitle s_owner = AeTitle.Of(NodeName.Parse("tokyo"));
    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-t").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void ItNeverNeedsMoreThanItsLimitAndKeepsTheNewest()
    {
        const int Limit = 100_000;
        using TraceStore store = Open(Limit);
        for (uint i = 0; i < 5_000; i++)
        {
            store.Write([Event(i)], DateTimeOffset.UnixEpoch);
        }

        Assert.InRange(Directory.GetFiles(_folder).Sum(file => new FileInfo(file).Length), Limit / 2, Limit);
        Assert.Empty(store.Read(Action(0)));
        Assert.Single(store.Read(Action(4_999)));
        Assert.Single(store.Read(Action(4_500)));
    }

    [Fact]
    public void APartOfAnEntryThatAKilledProcessLeftIsCutOff()
    {
        using (TraceStore store = Open(1 << 20))
        {
            store.Write([Event(1), Event(2)], DateTimeOffset.UnixEpoch);
        }

        string file = Directory.GetFiles(_folder).Single();
        byte[] whole = File.ReadAllBytes(file);
        File.WriteAllBytes(file, [.. whole, .. whole[..^3]]);
        using (TraceStore store = Open(1 << 20))
        {
            store.Write([Event(3)], DateTimeOffset.UnixEpoch);
            Assert.Single(store.Read(Action(1)));
            Assert.Single(store.Read(Action(2)));
            Assert.Single(store.Read(Action(3)));
        }
    }

    [Fact]
    public void WhoReadsSeesTheFilesAsTheyWereWhileTheyAreFilledAnew()
    {
        using TraceStore store = Open(20_000);
        store.Write([Event(1)], DateTimeOffset.UnixEpoch);
        IReadOnlyList<(FileStream File, long Octets)> files = store.Open();
        for (uint i = 2; i < 1_000; i++)
        {
            store.Write([Event(i)], DateTimeOffset.UnixEpoch);
        }

        TraceSearch first = new(Action(1));
        TraceSearch second = new(Action(2));
        TraceSearch.Run(files, [first, second]);
        Assert.Single(first.Found);
        Assert.Empty(second.Found); // it came after the files were opened
        Assert.Empty(store.Read(Action(1)));
    }

    [Fact]
    public void ATurnWithMoreEventsThanAFrameCanTakeHidesNothingBehindIt()
    {
        using TraceStore store = Open(64 << 20);
        store.Write([.. Enumerable.Range(1, 20_000).Select(i => Event((ulong)i))], DateTimeOffset.UnixEpoch);
        store.Write([Event(20_001)], DateTimeOffset.UnixEpoch);
        Assert.Single(store.Read(Action(15_000)));
        Assert.Single(store.Read(Action(20_001)));
    }

    [Fact]
    public async Task ManyQuestionsAtATimeAreAllAnswered()
    {
        using TraceStore store = Open(64 << 20);
        store.Write([.. Enumerable.Range(0, 1_000).Select(i => Event((ulong)i))], DateTimeOffset.UnixEpoch);
        TraceReader reader = new(store, TimeProvider.System);
        TaskCompletionSource<IReadOnlyList<TraceEvent>?>[] answers =
            [.. Enumerable.Range(0, 1_000).Select(_ => new TaskCompletionSource<IReadOnlyList<TraceEvent>?>())];
        for (int i = 0; i < answers.Length; i++)
        {
            Assert.True(reader.TryAsk(Action((ulong)i), answers[i].SetResult));
        }

        Assert.All(
            await Task.WhenAll(answers.Select(answer => answer.Task)).WaitAsync(TimeSpan.FromSeconds(30)),
            found => Assert.Single(found!));
    }

    [Fact]
    public void SwitchedOffItKeepsNothing()
    {
        using TraceStore store = new(null, NodeName.Parse("tokyo"), 1, NullLogger.Instance);
        store.Write([Event(1)], DateTimeOffset.UnixEpoch);
        Assert.Empty(store.Read(Action(1)));
    }

    private TraceStore Open(long limit) =>
        new(_folder, NodeName.Parse("tokyo"), limit, NullLogger.Instance);

    private static AtomicActionId Action(ulong counter) => new(s_owner, Suffix.OfCounter(1, counter));

    private static Traced Event(ulong counter) => new(Action(counter), "client", "manager tokyo", "TransOpen", 0);
}
