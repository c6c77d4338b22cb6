using Ccr.Protocol;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;

namespace Ccr.Osi;

/// <summary>
/// One end of an association with all layers below it, as a state machine. The host passes in received bytes and
/// requests. After each call it sends <see cref="Output"/> and looks at <see cref="End"/>. Not thread-safe.
/// </summary>
internal sealed partial class OsiAssociation
{
    private static readonly Refusal Released = new(RefusalCode.AssociationLost, "The association was released.");

    private readonly OsiIdentifiers _identifiers;
    private readonly EntityTitle _ownTitle;
    private readonly TpktReader _reader = new();
    private readonly TransportMachine _transport;
    private readonly SessionMachine _session;
    private readonly ContextSet _contexts;
    private readonly CcrMapping _mapping = new();
    private readonly BerWriter _ppdu = new();
    private readonly List<DataValue> _values = [];
    private Phase _phase;

    private OsiAssociation(OsiIdentifiers identifiers, EntityTitle ownTitle, bool isInitiator)
    {
        (_identifiers, _ownTitle, IsInitiator) = (identifiers, ownTitle, isInitiator);
        _transport = new TransportMachine(isInitiator, Output);
        _session = new SessionMachine(isInitiator, _transport);
        _contexts = new ContextSet(identifiers);
    }

    private enum Phase
    {
        Connecting,
        AwaitingUser,
        Open,
        Releasing,
        Ended,
    }

    /// <summary>The bytes to send. The host resets it when it has taken them.</summary>
    public BerWriter Output { get; } = new();

    public bool IsInitiator { get; }

    public bool IsOpen => _phase == Phase.Open;

    /// <summary>True if it is open, and carries neither a branch nor a recovery exchange.</summary>
    public bool IsIdle => IsOpen && _mapping.IsIdle;

    /// <inheritdoc cref="SessionMachine.IsLowOnSerials"/>
    public bool IsLowOnSerials => _session.IsLowOnSerials;

    /// <summary>Null until the association has ended. After that, all calls are ignored.</summary>
    public OsiEnd? End { get; private set; }

    /// <summary>Takes any part of the TCP stream, and adds what the user must know to a list.</summary>
    public void Receive(ReadOnlySpan<byte> bytes, List<OsiEvent> events)
    {
        while (End is null && _reader.TryRead(ref bytes, out TpduKind kind, out ReadOnlySpan<byte> content))
        {
            if (kind == TpduKind.Data && _transport.IsOpen)
            {
                ReceiveSpdu(Spdu.Read(content), events);
            }
            else if (_transport.Receive(kind, content) is { } error)
            {
                Finish(EndKind.Failed, new Refusal(RefusalCode.ProtocolError, error));
            }
            else if (IsInitiator)
            {
                SendConnect();
            }
        }

        if (_reader.Error is { } unreadable)
        {
            AbortAsProvider(unreadable, []);
        }
    }

    /// <summary>A-RELEASE. It does nothing unless the association is idle.</summary>
    public void Release()
    {
        if (IsIdle)
        {
            _phase = Phase.Releasing;
            SendValues(SpduKind.Finish, (Syntax.Acse, new AcseApdu(AcseKind.Rlrq)));
        }
    }

    /// <summary>A-ABORT. Only a Ccr node is told the reason.</summary>
    public void Abort(Refusal why, EndKind kind = EndKind.ByUser)
    {
        bool canSend = End is null && _contexts[Syntax.Acse] is not null;
        if (canSend)
        {
            SendValues(SpduKind.Abort, (Syntax.Acse, new AcseApdu(AcseKind.Abrt) { Information = Explain(why) }));
        }

        Finish(kind, why, canSend);
    }

    /// <summary>Aborts because the peer has violated CCR or its mapping.</summary>
    public void Fail(string why) => Abort(new Refusal(RefusalCode.ProtocolError, why), EndKind.Failed);

    /// <summary>The TCP connection has ended, or could not be opened.</summary>
    public void Disconnected(string why) => Finish(EndKind.ByPeer, new Refusal(
        _phase == Phase.Connecting ? RefusalCode.NodeUnreachable : RefusalCode.AssociationLost, why));

    private void ReceiveSpdu(in Spdu spdu, List<OsiEvent> events)
    {
        if (spdu.Error is not null || spdu.IsSegment)
        {
            AbortAsProvider(spdu.Error ?? "Session segmenting is not supported.", []);
            return;
        }

        switch (_phase, spdu.Kind)
        {
            case (_, SpduKind.Abort):
                Finish(EndKind.ByPeer, ReasonIn(ReadAcse(spdu))
                    ?? new Refusal(RefusalCode.AssociationLost, "The peer aborted the association."));
                break;
            case (Phase.Connecting, SpduKind.Connect) when !IsInitiator:
                ReceiveConnect(spdu, events);
                break;
            case (Phase.Connecting, SpduKind.Accept) when IsInitiator:
                ReceiveAccept(spdu, events);
                break;
            case (Phase.Connecting, SpduKind.Refuse) when IsInitiator:
                ReceiveRefuse(spdu);
                break;
            case (Phase.Open or Phase.Releasing, SpduKind.Finish):
                ReceiveFinish(spdu);
                break;
            case (Phase.Releasing, SpduKind.Disconnect):
                Finish(EndKind.ByPeer, Released);
                break;
            case (Phase.Releasing, SpduKind.TypedData):
                break; // a C-RECOVER crossed the release, and the peer will repeat it on another association
            case (Phase.Open, _):
                ReceiveData(spdu, events);
                break;
            default:
                AbortAsProvider($"The SPDU {spdu.Kind} is unexpected.", []);
                break;
        }
    }

    private void ReceiveFinish(in Spdu spdu)
    {
        if (!_mapping.IsIdle)
        {
            Fail("The peer asked for a release within a branch.");
        }
        else if (ReadAcse(spdu) is not { Kind: AcseKind.Rlrq })
        {
            Fail("The peer asked for a release without an RLRQ.");
        }
        else
        {
            SendValues(SpduKind.Disconnect, (Syntax.Acse, new AcseApdu(AcseKind.Rlre)));
            Finish(EndKind.ByUser, Released, awaitsClose: true);
        }
    }

    private AcseApdu? ReadAcse(in Spdu spdu) =>
        ReadValues(spdu).Ok ? AcseApdu.Decode(_contexts.Find(_values, Syntax.Acse)) : null;

    private BerStatus ReadValues(in Spdu spdu)
    {
        _values.Clear();
        return DataPpdu.Read(spdu.Kind, spdu.UserData, _values);
    }

    private List<DataValue> Explain(Refusal why) =>
        _contexts[Syntax.Profile] is { } context ? [DataValue.Of(context, new RefusalData(why))] : [];

    private Refusal? ReasonIn(AcseApdu? apdu) =>
        ProfileData.Decode(_contexts.Find(apdu?.Information ?? [], Syntax.Profile), out _) is RefusalData data
            ? data.Refusal with { Text = Printable.Of(data.Refusal.Text) }
            : null;

    /// <summary>Aborts in the presentation layer with its PPDU, or in the session layer without one.</summary>
    private void AbortAsProvider(string why, ReadOnlySpan<byte> ppdu)
    {
        if (End is null && _transport.IsOpen)
        {
            _session.Send(SpduKind.Abort, ppdu);
        }

        Finish(EndKind.Failed, new Refusal(RefusalCode.ProtocolError, why), _transport.IsOpen);
    }

    private void Finish(EndKind kind, Refusal why, bool awaitsClose = false)
    {
        _phase = Phase.Ended;
        End ??= new OsiEnd(kind, why, awaitsClose);
    }
}
