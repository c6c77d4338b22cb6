using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Client;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests.Model;

/// <summary>Random calls of several transactions, made both on a real store and on the model.</summary>
internal sealed partial class ModelRun(int seed, Dictionary<string, int> seen) : IDisposable
{
    private const int MemoryOctets = 5 << 20;
    private const int TransactionsMax = 4;
    private static readonly string[] Names = ["a", "b", "c"];
    private static readonly TimeSpan PastEveryLimit = TimeSpan.FromSeconds(4), WaitLimit = TimeSpan.FromSeconds(30);
    private static readonly byte[] Noise = MakeNoise();

    private readonly Random _random = new(seed);
    private readonly Workbench _bench = new();
    private readonly TreeModel _model = new();
    private readonly List<string> _steps = [];

    internal async Task RunAsync(int steps)
    {
        await _bench.OpenAsync(storeOctetsMax: MemoryOctets);
        try
        {
            for (int i = 0; i < steps; i++)
            {
                await StepAsync();
            }

            while (_model.Open is [ModelTransaction first, ..])
            {
                await FinishAsync(first);
            }

            Assert.Equal((0, 0), (_bench.Store.LockedFiles, _bench.Store.OctetsHeld));
            Assert.False(_bench.Store.HasRecords);
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException($"Seed {seed}:\n{string.Join('\n', _steps)}", failure);
        }
    }

    public void Dispose() => _bench.Dispose();

    private static byte[] MakeNoise()
    {
        byte[] noise = new byte[MemoryOctets + 1_000];
        new Random(1).NextBytes(noise);
        return noise;
    }

    private async Task StepAsync()
    {
        int pick = _random.Next(TransactionsMax);
        if (pick >= _model.Open.Count)
        {
            _model.Open.Add(new ModelTransaction(_bench.Begin()));
            return;
        }

        ModelTransaction one = _model.Open[pick];
        if (_random.Next(5) == 0)
        {
            await AdvanceAsync(one);
        }
        else if (one.Unsent.TryDequeue(out FilesRequest? part))
        {
            Note(one, "later part");
            Assert.IsType<FilesReply>(await _bench.Store.ServeAsync(part).AsTask().WaitAsync(WaitLimit));
        }
        else if (!one.IsPrepared)
        {
            string path = string.Join('/', _random.GetItems(Names, _random.Next(1, 4)));
            string[] known = [.. _model.Files.Keys.Concat(one.Changes.Keys).Order(StringComparer.Ordinal)];
            await CallAsync(one, known.Length > 0 && _random.Next(2) == 0 ? Any(known) : path, DrawCall());
        }
    }

    private FileOperation DrawCall() => _random.Next(10) switch
    {
        < 2 => new ReadFile(_random.Next(3) == 0, Any(0, 0, 20, FileLimits.ContentOctetsMax - 50), 100),
        < 6 => new ReplaceFile(DrawContent()),
        6 => new AppendFile(DrawContent()),
        7 => new WriteFile(Any(0, 7, 7, 300, -1, 15 << 20, 2 * FileLimits.BranchOctetsMax), DrawContent()),
        _ => new DeleteFile(),
    };

    private ReadOnlyMemory<byte> DrawContent()
    {
        const int Part = FileLimits.ContentOctetsMax;
        int length = _random.Next(7) > 0
            ? _random.Next(40)
            : Any(Part, Part + 1, Part + 1, (2 * Part) + 9, MemoryOctets + 1);
        return Noise.AsMemory(_random.Next(900), length);
    }

    private async Task CallAsync(ModelTransaction one, string path, FileOperation call)
    {
        _steps.Add($"{one.Id} {path} {call}");
        FilesRequest[] parts =
        [
            .. FileCall.PartsOf(call).Select(next =>
                new FilesRequest(1, one.Id, _bench.Store.Incarnation, path, next.Part) { Following = next.Following }),
        ];
        List<ModelTransaction> blockers = _model.Blockers(one, path, call);
        if (blockers.Count > 0 && call is ReplaceFile && _model.IsRival(one, path))
        {
            return; // either a wait or a rejection would be right
        }

        // The Server holds the first part while it waits. The model leaves out what happens if it cannot.
        if (_bench.Store.OctetsHeld + FileLimits.BroughtBy(parts[0].Operation) > MemoryOctets)
        {
            return;
        }

        Task<FilesMessage> asked = _bench.Store.ServeAsync(parts[0]).AsTask();
        Assert.Equal(blockers.Count == 0, asked.IsCompleted);
        if (blockers.Count > 0)
        {
            bool isForName = !blockers.Any(other => other.Locks.ContainsKey(path));
            Note(one, isForName ? "wait for a name" : "wait for a file");
            if (isForName)
            {
                one.Locks[path] = true;
            }

            if (blockers.Count > 1 || _random.Next(3) == 0)
            {
                await TimeOutAsync(one, asked);
                return;
            }

            await FinishAsync(blockers[0], whileOneWaits: true);
        }

        Compare(one, path, call, parts, await asked.WaitAsync(WaitLimit));
    }

    private async Task TimeOutAsync(ModelTransaction one, Task<FilesMessage> asked)
    {
        Note(one, "timeout");
        _bench.Time.Advance(PastEveryLimit);
        Assert.Equal(RefusalCode.Deadlock, Assert.IsType<FilesRefused>(await asked.WaitAsync(WaitLimit)).Refusal.Code);
        Assert.Equal(AnswerKind.Refused, _bench.Prepare(one.Id).Kind);
        _model.End(one, commits: false);
    }

    private void Compare(
        ModelTransaction one, string path, FileOperation call, FilesRequest[] parts, FilesMessage answer)
    {
        Dictionary<string, byte[]?> before = new(one.Changes);
        RefusalCode? expected = _model.Do(one, path, call), got = (answer as FilesRefused)?.Refusal.Code;
        byte[]? view = _model.View(one, path);
        if (expected is null && got == RefusalCode.RetryLater)
        {
            // A file that grows may take twice its length.
            Note(one, "memory full");
            Assert.True(_bench.Store.OctetsHeld + (2L * view!.Length) > MemoryOctets);
            one.Changes.Remove(path);
            _ = before.TryGetValue(path, out byte[]? old) && one.Changes.TryAdd(path, old);
            return;
        }

        Note(one, expected?.ToString() ?? "served");
        Assert.Equal(expected, got);
        if (answer is FilesReply reply)
        {
            Array.ForEach(parts[1..], one.Unsent.Enqueue);
            Assert.Equal(view is not null, reply.Exists);
            Assert.True(parts.Length > 1 || reply.Size == (view?.Length ?? 0));
            byte[] read = call is ReadFile wanted && view is not null
                ? [.. view.Skip((int)wanted.Offset).Take((int)wanted.Length)]
                : [];
            Assert.Equal(read, reply.Content.ToArray());
        }
    }

    private T Any<T>(params T[] values) => values[_random.Next(values.Length)];

    private void Note(ModelTransaction one, string what)
    {
        _steps.Add($"{one.Id}: {what}");
        seen[what] = seen.GetValueOrDefault(what) + 1;
    }
}
