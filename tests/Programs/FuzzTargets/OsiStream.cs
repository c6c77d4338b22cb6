using Ccr.Osi;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Fuzz.Targets;

/// <summary>
/// The OSI layers as a fuzzing target. An input replaces one step of a valid conversation. Its last byte selects the
/// step and the layer, so that mutations also reach the parsers behind the lengths of the lower layers.
/// </summary>
public static class OsiStream
{
    private const int Stream = 0, Tsdu = 1, Ppdu = 2, Layers = 3;
    private const int TransportHeaderBytes = TpktReader.HeaderBytes + TpktReader.DataHeaderBytes;

    private static readonly EntityTitle Title = EntityTitle.Of(NodeName.Parse("tokyo"));
    private static readonly BeginRi Begin = new(PartyName.Sender, Suffix.OfInteger(1), Suffix.OfInteger(1));

    /// <summary>What the ends do in turns, the initiator first. Null: the layers answer by themselves.</summary>
    private static readonly Action<OsiAssociation>?[] Steps =
    [
        null, null, null, end => end.Accept(new InitializeRc()),
        end => end.Send(Begin, 1), end => end.Send(new BeginRc(), 1),
        end => end.Send(new PrepareRi()), end => end.Send(new ReadyRi()),
        end => end.Send(new RollbackRi()), end => end.Send(new RollbackRc()),
        end => end.Release(), null,
    ];

    /// <summary>The valid input for each step and layer, plus a refusal and an abort.</summary>
    public static IEnumerable<byte[]> Corpus() => Enumerable.Range(0, Steps.Length)
        .SelectMany(step => InputsOf(step, Steps[step]))
        .Concat(InputsOf(3, end => end.Refuse(AcseDiagnostic.NoReasonGiven, "No.")))
        .Concat(InputsOf(3, end => end.Abort(Refusal.None)));

    /// <summary>Returns 0 if the receiver took the input. It throws if the receiver's answer is malformed.</summary>
    public static int Run(ReadOnlySpan<byte> input)
    {
        if (input is not [.. var content, byte selector] || content.Length > short.MaxValue)
        {
            return 1;
        }

        int step = selector / Layers % Steps.Length;
        (byte[] valid, OsiAssociation receiver) = PlayUntil(step, Steps[step]);
        byte[] bytes = Wrap(content, selector % Layers, valid);
        receiver.Receive(bytes, []);
        receiver.Accept(new InitializeRc());
        int errors = OsiDecoder.Decode(bytes).Count(unit => unit.Error is not null);
        byte[] answer = receiver.Output.Written.ToArray();
        return OsiDecoder.Decode(answer).FirstOrDefault(unit => unit.Error != null) is { } bad
            ? throw new InvalidOperationException($"The answer is malformed: {bad.Error}")
            : errors + (receiver.End is null ? 0 : 1);
    }

    private static byte[][] InputsOf(int step, Action<OsiAssociation>? action)
    {
        byte[] stream = PlayUntil(step, action).Sent, tsdu = stream[TransportHeaderBytes..];
        return
        [
            [.. stream, (byte)((step * Layers) + Stream)], [.. tsdu, (byte)((step * Layers) + Tsdu)],
            [.. Spdu.Read(tsdu).UserData, (byte)((step * Layers) + Ppdu)],
        ];
    }

    private static (byte[] Sent, OsiAssociation Receiver) PlayUntil(int last, Action<OsiAssociation>? action)
    {
        OsiAssociation sender = OsiAssociation.Initiator(OsiIdentifiers.Default, Title, new(Title, true), new());
        OsiAssociation receiver = OsiAssociation.Responder(OsiIdentifiers.Default, Title);
        foreach (Action<OsiAssociation>? step in Steps.AsSpan(0, last))
        {
            step?.Invoke(sender);
            receiver.Receive(sender.Output.Written, []);
            sender.Output.Reset();
            (sender, receiver) = (receiver, sender);
        }

        action?.Invoke(sender);
        return (sender.Output.Written.ToArray(), receiver);
    }

    private static byte[] Wrap(ReadOnlySpan<byte> content, int layer, byte[] valid)
    {
        BerWriter output = new();
        TransportMachine transport = new(true, output);
        Spdu model = Spdu.Read(valid.AsSpan(TransportHeaderBytes));
        switch (layer, model.Kind)
        {
            case (Stream, _):
                return content.ToArray();
            case (Tsdu, _):
                transport.Send(content);
                break;
            case (_, SpduKind.Connect or SpduKind.Accept):
                new SessionMachine(model.Kind == SpduKind.Connect, transport).Open([], content);
                break;
            case (_, SpduKind.MinorSyncAck):
                new SpduWriter(transport).AddSerial(1).Add(SessionParameter.AckUserData, content).Send(model.Kind);
                break;
            default:
                new SessionMachine(true, transport).Send(model.Kind, content);
                break;
        }

        return output.Written.ToArray();
    }
}
