using Ccr.Protocol.Apdus;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;

namespace Ccr.Osi;

/// <content>The APDUs and messages of an open association, and their collisions with a rollback.</content>
internal sealed partial class OsiAssociation
{
    private long _reportedPosition;

    /// <summary>Sends an APDU in its service.</summary>
    /// <param name="logPosition">How far our log is flushed. A node learns it in the same PPDU (SEM-6).</param>
    public void Send(Apdu apdu, long logPosition = 0)
    {
        if (!IsOpen || (_session.OwesResyncAck ? AfterPeerRollback(apdu) : apdu) is not { } sent)
        {
            return;
        }

        switch (_mapping.Step(sent, IsInitiator))
        {
            case ApduTurn.OutOfTurn:
                Fail($"{sent.Name} collided with an APDU of the peer.");
                break;
            case ApduTurn.InTurn when logPosition > _reportedPosition && _contexts.HasExtensions:
                _reportedPosition = logPosition;
                SendValues(
                    CcrMapping.ServiceOf(sent),
                    (Syntax.Link, new Reached(logPosition)), (Syntax.Ccr, _contexts.ToWire(sent)));
                break;
            case ApduTurn.InTurn:
                SendValues(CcrMapping.ServiceOf(sent), (Syntax.Ccr, _contexts.ToWire(sent)));
                break;
        }
    }

    /// <summary>Sends a message to a Ccr node in P-DATA, unless a resynchronization purges it.</summary>
    public void Send(LinkMessage message)
    {
        if (IsOpen && _contexts.HasExtensions && !_session.OwesResyncAck && !_session.AwaitsResyncAck)
        {
            SendValues(SpduKind.DataTransfer, (Syntax.Link, message));
        }
    }

    /// <summary>What to send for an APDU while the peer's C-ROLLBACK-RI is unanswered; null if it is purged.</summary>
    private Apdu? AfterPeerRollback(Apdu apdu) => apdu switch
    {
        RollbackRc => apdu,
        RollbackRi when IsInitiator => apdu, // it wins the collision

        // The user's branch is over, so the user will not answer. The resynchronization needs an answer all the same.
        NochangeRi { Confirmation: NochangeConfirmation.NotRequired } => new RollbackRc(),
        _ => null,
    };

    private void SendValues(SpduKind kind, params ReadOnlySpan<(Syntax Syntax, IBerMessage Value)> values)
    {
        _ppdu.Reset();
        DataPpdu.Write(_ppdu, kind, _contexts, values);
        int limit = SessionMachine.UserDataBytesMax(kind);
        if (_ppdu.Length <= limit)
        {
            _session.Send(kind, _ppdu.Written, isConfirmationOptional: values[^1].Value is BeginRi);
        }
        else
        {
            string why = $"{_ppdu.Length} bytes do not fit into the SPDU {kind}: the limit is {limit}.";
            Abort(new Refusal(RefusalCode.Limit, why), EndKind.Failed);
        }
    }

    private void ReceiveData(in Spdu spdu, List<OsiEvent> events)
    {
        if (_session.Purges(spdu.Kind))
        {
            return;
        }

        if (_session.Receive(spdu) is { } error)
        {
            AbortAsProvider(error, []);
            return;
        }

        if (spdu.Kind == SpduKind.Resynchronize)
        {
            _reportedPosition = 0; // the peer may have purged the last report
        }

        BerStatus status = ReadValues(spdu);
        int count = 0, apdus = 0;
        foreach (DataValue value in _values)
        {
            for (BerReader reader = new(value.Bytes, ref status); IsOpen && !reader.AtEnd;)
            {
                if (++count > DataValue.CountMax)
                {
                    reader.Fail(BerError.TooManyItems);
                }
                else if (!_contexts.Is(value, Syntax.Ccr))
                {
                    ReceiveMessage(value, reader.ReadRaw(), events);
                }
                else if (Apdu.Read(ref reader) is { } apdu && !reader.Failed)
                {
                    ReceiveApdu(apdu, spdu.Kind, isConcatenated: apdus++ > 0, events);
                }
            }
        }

        if (!status.Ok)
        {
            AbortAsProvider($"The user data of the SPDU {spdu.Kind} is malformed. {status}", DataPpdu.ProviderAbort);
        }
        else if (apdus == 0
            && spdu.Kind is SpduKind.MinorSyncPoint or SpduKind.Resynchronize or SpduKind.ResynchronizeAck)
        {
            Fail($"The SPDU {spdu.Kind} carries no CCR APDU.");
        }
    }

    private void ReceiveMessage(DataValue value, ReadOnlySpan<byte> element, List<OsiEvent> events)
    {
        if (_contexts.Is(value, Syntax.Link) && LinkMessage.Decode(element, out _) is { } message)
        {
            events.Add(new MessageReceived(message));
        }
        else
        {
            AbortAsProvider($"A value of presentation context '{value.Context}' is not valid.", DataPpdu.ProviderAbort);
        }
    }

    /// <summary>An APDU of typed data may also follow another APDU in that one's service.</summary>
    private void ReceiveApdu(Apdu apdu, SpduKind service, bool isConcatenated, List<OsiEvent> events)
    {
        if (CcrMapping.ServiceOf(apdu) != (isConcatenated ? SpduKind.TypedData : service))
        {
            Fail($"{apdu.Name} came in the wrong service: it must be first in the SPDU {CcrMapping.ServiceOf(apdu)}.");
            return;
        }

        bool wasIdle = _mapping.IsIdle;
        switch (_mapping.Step(apdu, !IsInitiator))
        {
            case ApduTurn.OutOfTurn:
                Fail($"{apdu.Name} came out of turn.");
                break;
            case ApduTurn.InTurn when apdu is CommitRc && _session.HasUnconfirmedPoints:
                Fail($"{apdu.Name} has the wrong serial number.");
                break;
            case ApduTurn.InTurn:
                events.Add(new ApduReceived(_contexts.FromWire(apdu), wasIdle));
                break;
            case ApduTurn.Late when apdu is RollbackRi: // it crossed our no-change vote, which the peer has purged
                SendValues(SpduKind.ResynchronizeAck, (Syntax.Ccr, new RollbackRc()));
                break;
        }
    }
}
