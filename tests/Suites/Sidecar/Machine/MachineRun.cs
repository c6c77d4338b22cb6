using System.Data;
using System.Runtime.InteropServices;
using Ccr.Sidecar.PostgreSql.Machine;

namespace Ccr.Sidecar.Tests;

/// <summary>A machine between a script and a model server. A seed decides which bytes move next.</summary>
internal sealed class MachineRun(Random random, byte[] script, ModelServer server, SharedSession session)
{
    private readonly List<byte> _unread = [], _received = [];
    private int _sent;

    public SessionMachine Machine { get; } = NewMachine(session, knowsCatalog: random.Next(2) == 0);

    /// <summary>What the program has got after its greeting, without notices.</summary>
    public List<string> Responses =>
        [.. Frontend.Take([.. _received]).Where(one => one.Type is not ('N' or 'S')).Select(Frontend.Short).Skip(3)];

    public static SharedSession NewSession() =>
        new(IsolationLevel.ReadCommitted, new Dictionary<string, string>(), hasPooler: false);

    /// <summary>A machine that has its turn.</summary>
    public static SessionMachine NewMachine(
        SharedSession? session = null, long memory = int.MaxValue, bool knowsCatalog = true)
    {
        session ??= NewSession();
        RoutineCatalog routines = new(new StoppedClock());
        if (knowsCatalog)
        {
            routines.Set(RoutineSettings.None, at: 0, ["end_standard_strings"]);
        }

        SessionMachine machine =
            new(new(session, new Dictionary<string, string>(), 1, new MemoryBudget(memory).NewShare(), routines));
        machine.TakeTurn(session);
        return machine;
    }

    /// <summary>The messages that have arrived from the program, the last one perhaps in part.</summary>
    public byte[] Arrived { get; private set; } = [];

    /// <summary>Ends the work or the connection. The program sends nothing more.</summary>
    public void End(bool leaves)
    {
        (Arrived, _sent) = (script[.._sent], script.Length);
        if (leaves)
        {
            Machine.Leave([.. _unread]);
        }
        else
        {
            Machine.Close([.. _unread], "ended");
        }
    }

    /// <summary>Makes some steps, or all that remain.</summary>
    public void Run(int steps = int.MaxValue)
    {
        for (int idle = 0; steps-- > 0 && idle < 60;)
        {
            idle = Step() > 0 ? 0 : idle + 1;
            Assert.InRange(Math.Max(Machine.ToProgram.Count, Machine.ToServer.Count), 0, 3 * MessageBuffer.ChunkBytes);
        }
    }

    private int Step()
    {
        int size = 1 + random.Next(random.Next(3) == 0 ? 8 : random.Next(2) == 0 ? 100 : 200_000), count;
        switch (random.Next(4))
        {
            case 0:
                count = Math.Min(size, script.Length - _sent);
                _unread.AddRange(script.AsSpan(_sent, count));
                _sent += count;
                int taken = Machine.FromProgram(CollectionsMarshal.AsSpan(_unread));
                _unread.RemoveRange(0, taken);
                Machine.TryEndTurn();
                if (Machine.WantsTurn)
                {
                    Machine.TakeTurn(session);
                    count++;
                }

                return count + taken;
            case 1:
                Span<byte> output = CollectionsMarshal.AsSpan(server.Output);
                count = Machine.FromServer(output[..Math.Min(size, output.Length)]);
                server.Output.RemoveRange(0, count);
                return count;
            case 2 when !Machine.IsBroken:
                count = Machine.ToServer.Count;
                server.Receive(Machine.ToServer.Take().Span);
                return count;
            default:
                count = Machine.ToProgram.Count;
                _received.AddRange(Machine.ToProgram.Take().Span);
                return count;
        }
    }

    private sealed class StoppedClock : TimeProvider
    {
        public override long GetTimestamp() => 0;
    }
}
