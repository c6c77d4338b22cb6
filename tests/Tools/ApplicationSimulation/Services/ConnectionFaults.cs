using System.Formats.Asn1;
using Ccr.ApplicationSimulation.Network;
using Ccr.ApplicationSimulation.World;
using Ccr.Protocol.Messages;

namespace Ccr.ApplicationSimulation.Services;

internal enum ConnectionFault
{
    /// <summary>The connection breaks, and the message is lost.</summary>
    Reset,

    /// <summary>The same, but one end learns of it late.</summary>
    HalfOpen,

    /// <summary>The connection breaks, and the message arrives late, perhaps after those of a new connection.</summary>
    Overtaken,
    Delay,
    Partition,
    KillSender,
    FreezeReceiver,
}

/// <summary>Records all messages, and injects faults into the managers' links and into forwarded requests.</summary>
internal sealed class ConnectionFaults(Deployment world)
{
    private Random Random => world.Random;

    private long Duration => Random.Seconds(0, Random.Pick([0.1, 1, 3, 15]));

    public void AtMessage(ConnectionEnd from, object message)
    {
        Record(from, message);
        if (world is { HasFaults: true, Plan.Services.Scenario: ServiceScenario.Rolling or ServiceScenario.BlueGreen }
            && message is byte[])
        {
            from.Delay(Random.Seconds(0, 0.025)); // slow links make a stop meet each phase of a transaction
        }

        if (!world.HasFaults || !Random.Chance(world.Plan.Services!.MessageFaults)
            || ReplicaAt(from) is not { } sender || ReplicaAt(from.Peer) is not { } receiver)
        {
            return;
        }

        ConnectionFault fault = Random.Pick(Enum.GetValues<ConnectionFault>());
        world.Transcript.Event(sender.Name, $"connection fault {fault}", receiver.Name);
        switch (fault)
        {
            case ConnectionFault.Reset or ConnectionFault.HalfOpen:
                Random.Pick([from, from.Peer]).Delay(fault == ConnectionFault.HalfOpen ? Duration : 0);
                from.Reset();
                break;
            case ConnectionFault.Overtaken:
                from.Delay(Duration);
                world.After(0, from.Reset);
                break;
            case ConnectionFault.Delay:
                from.Delay(Duration);
                break;
            case ConnectionFault.Partition:
                world.Network.Partition(sender.Process, receiver.Process, Duration);
                break;
            case ConnectionFault.KillSender:
                world.After(0, () => sender.Kill(isMachineLost: false));
                break;
            default:
                world.Freeze(receiver, Duration);
                break;
        }
    }

    private Replica? ReplicaAt(ConnectionEnd end) => world.Replicas.Find(one => one.Process == end.Process);

    private void Record(ConnectionEnd from, object message)
    {
        string text = message is byte[] frames ? $"{frames.Length} bytes" : $"{message}";
        world.Transcript.Write(from.Process.Name, $"> {from.Peer.Process.Name} {text}");
        if (message is WebRequest request && request.Headers.ContainsKey("ccr-forwarded"))
        {
            world.Transcript.Count("forwarded requests");
        }

        for (Span<byte> rest = world.Transcript.IsWritten ? message as byte[] : null; !rest.IsEmpty;)
        {
            AsnDecoder.ReadEncodedValue(rest, default, out _, out _, out int length);
            world.Transcript.Explain(from.Process.Name, $"> {LinkMessage.Decode(rest[..length], out _)}");
            rest = rest[length..];
        }
    }
}
