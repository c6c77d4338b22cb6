using System.Collections.Concurrent;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Http.Tests;

/// <summary>
/// A real manager whose log keeps nothing. The portable code has no directory log, and a <see cref="TestNode"/> is
/// never restarted. So the tests of services run with the portable sockets too.
/// </summary>
internal sealed class MemoryLogManager : IManagerRunner
{
    private HostedManager? _manager;

    public ManagerRuntime? Runtime => _manager?.Runtime;

    public async Task StartAsync(ManagerStart start, CancellationToken cancellation)
    {
        ManagerParts parts = start.Parts with
        {
            OpenLog = (options, _, _) => new Log(NodeName.Parse(options.Node)),
            Home = new State(),
        };
        _manager = await HostedManager.StartAsync(start with { Parts = parts }, cancellation);
    }

    public Task StopAsync(CancellationToken hurry) => _manager?.StopAsync(hurry) ?? Task.CompletedTask;

    public ValueTask DisposeAsync() => _manager?.DisposeAsync() ?? ValueTask.CompletedTask;

    private sealed class Log(NodeName node) : IAtomicActionLog
    {
        public ManagerIdentity Self { get; } = new(node, LogIdentity.Read(Guid.NewGuid().ToByteArray()), 1);

        public IReadOnlyList<LogContent> Recovered => [];

        public bool IsFull => false;

        public void Append(LogContent content)
        {
        }

        public void Force()
        {
        }

        public void Dispose()
        {
        }
    }

    private sealed class State : ILogHome
    {
        private readonly ConcurrentDictionary<string, byte[]> _values = new();

        public byte[]? Read(string name) => _values.GetValueOrDefault(name);

        public void Write(string name, ReadOnlySpan<byte> value) => _values[name] = value.ToArray();

        public string PlaceOf(string name) => $"{name} in memory";
    }
}
