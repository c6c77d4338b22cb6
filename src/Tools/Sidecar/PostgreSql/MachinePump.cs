using System.Runtime.InteropServices;

namespace Ccr.Sidecar;

/// <summary>Moves bytes between a <see cref="SessionMachine"/>, its program and a server.</summary>
internal sealed class MachinePump(Wire program, SessionMachine machine)
{
    private readonly List<Task> _pending = new(capacity: 5);

    /// <summary>Moves the bytes that can move without waiting. Returns true if there were any.</summary>
    public bool Move(Wire? server)
    {
        bool hasMoved = program.Collect() | (server?.Collect() == true);
        int fromServer = server is null ? 0 : machine.FromServer(server.Input);
        server?.Consume(fromServer);
        int fromProgram = machine.FromProgram(program.Input);
        program.Consume(fromProgram);
        if (program.HasEnded && !machine.IsFinished && !machine.IsHome)
        {
            machine.Leave(program.Input);
        }

        hasMoved |= !machine.IsBroken && server?.BeginWrite(machine.ToServer) == true;
        return program.BeginWrite(machine.ToProgram) | hasMoved || fromServer + fromProgram > 0;
    }

    /// <summary>A branch's server is read only while a response is due, so that no read has to be cancelled.</summary>
    public Task WaitAsync(Wire? server, Task? other)
    {
        if (!machine.IsFinished)
        {
            program.BeginRead(machine.NeededBytes);
        }

        if (server is not null && (machine.AwaitsServer || machine.IsHome || !server.Input.IsEmpty)
            && machine.ToProgram.HasRoom)
        {
            server.BeginRead();
        }

        _pending.Clear();
        foreach (Task? one in
            (ReadOnlySpan<Task?>)[program.Reading, program.Writing, server?.Reading, server?.Writing, other])
        {
            if (one is not null)
            {
                _pending.Add(one);
            }
        }

        return Task.WhenAny(CollectionsMarshal.AsSpan(_pending));
    }

    /// <summary>
    /// Answers a connection that has outlived its transaction, until it closes or leaves. Closing it at once would
    /// crash programs whose driver raises an event for that.
    /// </summary>
    public async Task RunDetachedAsync(CancellationToken stop)
    {
        while (!machine.IsFinished && machine.NextToken is null)
        {
            if (!Move(server: null))
            {
                await WaitAsync(server: null, other: null).WaitAsync(stop);
            }
        }
    }
}
