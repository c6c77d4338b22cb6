using static Ccr.Osi.SessionParameter;

namespace Ccr.Osi;

/// <summary>
/// Session version 2 (X.225) at one end: functional units, serial numbers and resynchronization. The minor
/// synchronize token never moves.
/// </summary>
internal sealed class SessionMachine(bool isInitiator, TransportMachine transport)
{
    public const byte Version2 = 2;

    private const SessionUnits RequiredUnits =
        SessionUnits.Duplex | SessionUnits.MinorSynchronize | SessionUnits.Resynchronize | SessionUnits.TypedData;

    private const int SerialMax = 999_999, SerialRenewal = 900_000;
    private const int ConnectDataBytesMax = 512, ParameterDataBytesMax = 65_500, DataHeaderBytes = 4;
    private const byte TokenMask = 0x0C, RequestorSide = 0, AcceptorSide = 4, AcceptorChooses = 8;
    private const byte ReleaseTransport = 1, UserAbort = 2, ProtocolError = 4;
    private const byte ConfirmationOptional = 1, SeparateData = 2;
    private const byte Abandon = 1;

    private readonly SpduWriter _writer = new(transport);
    private SessionUnits _units = RequiredUnits | SessionUnits.DataSeparation;
    private int _nextSerial = 1; // V(M)
    private int _firstUnconfirmed = 1; // V(A)
    private bool _peerHasToken;
    private byte _tokenReply;

    /// <summary>RESYNCHRONIZE was sent, and is not acknowledged yet.</summary>
    public bool AwaitsResyncAck { get; private set; }

    /// <summary>RESYNCHRONIZE was received, and is not acknowledged yet.</summary>
    public bool OwesResyncAck { get; private set; }

    public bool HasUnconfirmedPoints => _firstUnconfirmed < _nextSerial;

    /// <summary>Serial numbers do not wrap around, so the connection should be replaced soon.</summary>
    public bool IsLowOnSerials => _nextSerial >= SerialRenewal;

    public static int UserDataBytesMax(SpduKind kind) => kind is SpduKind.DataTransfer or SpduKind.TypedData
        ? TpktReader.TsduBytesMax - DataHeaderBytes
        : ParameterDataBytesMax;

    /// <summary>Takes the terms of CONNECT or ACCEPT. Returns why CCR cannot run on them, or null.</summary>
    public string? Negotiate(in Spdu spdu)
    {
        SessionUnits missing = RequiredUnits & ~spdu.Units, extra = spdu.Units & ~_units;
        _units &= spdu.Units;
        _nextSerial = _firstUnconfirmed = spdu.Serial ?? _nextSerial;
        _peerHasToken = !isInitiator && (spdu.TokenSetting & TokenMask) != AcceptorSide;
        return !spdu.HasVersion2 ? "The peer offers only session version 1, but version 2 is required."
            : missing != SessionUnits.None ? $"The peer lacks these session functional units: {missing}."
            : isInitiator && extra != SessionUnits.None ? $"The session functional units {extra} were not proposed."
            : null;
    }

    /// <summary>Sends CONNECT at the initiator, and ACCEPT at the responder.</summary>
    public void Open(ReadOnlySpan<byte> calledSelector, ReadOnlySpan<byte> data) => _writer
        .Add(ProtocolOptions, 0)
        .Add(SessionParameter.Version, Version2)
        .AddSerial(_nextSerial, InitialSerialNumber)
        .Add(TokenSetting, isInitiator || _peerHasToken ? RequestorSide : AcceptorSide)
        .Group(ConnectAcceptItem)
        .Add(Requirements, (byte)((int)_units >> 8), (byte)_units)
        .Add(CalledSelector, calledSelector)
        .Add(isInitiator && data.Length > ConnectDataBytesMax ? ExtendedUserData : UserData, data)
        .Send(isInitiator ? SpduKind.Connect : SpduKind.Accept);

    public void Refuse(SessionRefusal reason, ReadOnlySpan<byte> data) => _writer
        .Add(TransportDisconnect, ReleaseTransport)
        .Add(Requirements, reason == SessionRefusal.RejectedByUser ? [(byte)((int)_units >> 8), (byte)_units] : [])
        .Add(SessionParameter.Version, Version2)
        .Add(Reason, [(byte)reason, .. data])
        .Send(SpduKind.Refuse);

    /// <summary>Sends any other SPDU. An ABORT without data reports a protocol error of this layer.</summary>
    public void Send(SpduKind kind, ReadOnlySpan<byte> data, bool isConfirmationOptional = false)
    {
        switch (kind)
        {
            case SpduKind.DataTransfer or SpduKind.TypedData:
                _writer.Send(kind, data);
                return;
            case SpduKind.MinorSyncPoint:
                int type = (isConfirmationOptional ? ConfirmationOptional : 0)
                    | (_units.HasFlag(SessionUnits.DataSeparation) ? SeparateData : 0);
                _writer.Add(SyncType, type == 0 ? [] : [(byte)type]).AddSerial(_nextSerial++);
                break;
            case SpduKind.MinorSyncAck:
                _firstUnconfirmed = _nextSerial;
                _writer.AddSerial(_nextSerial - 1);
                break;
            case SpduKind.Resynchronize:
                // Stacks disagree on which side a responder's token setting names, so it lets the initiator choose.
                (AwaitsResyncAck, OwesResyncAck) = (true, false);
                _writer.Add(TokenSetting, isInitiator ? RequestorSide : AcceptorChooses)
                    .Add(ResyncType, Abandon).AddSerial(_nextSerial);
                break;
            case SpduKind.ResynchronizeAck:
                OwesResyncAck = false;
                _writer.Add(TokenSetting, _tokenReply).AddSerial(_nextSerial);
                break;
            case SpduKind.Finish:
                _writer.Add(TransportDisconnect, ReleaseTransport);
                break;
            case SpduKind.Abort:
                _writer.Add(TransportDisconnect, (byte)(ReleaseTransport | (data.IsEmpty ? ProtocolError : UserAbort)));
                break;
        }

        _writer.Add(kind == SpduKind.MinorSyncAck ? AckUserData : UserData, data).Send(kind);
    }

    /// <summary>True for an SPDU that crossed our RESYNCHRONIZE. Of two that cross, the initiator's wins.</summary>
    public bool Purges(SpduKind kind) => AwaitsResyncAck && kind switch
    {
        SpduKind.Resynchronize => isInitiator,
        SpduKind.DataTransfer or SpduKind.TypedData or SpduKind.MinorSyncPoint or SpduKind.MinorSyncAck => true,
        _ => false,
    };

    /// <summary>Takes an SPDU of the data transfer phase. Returns the protocol error, or null.</summary>
    public string? Receive(in Spdu spdu)
    {
        if (spdu.GivesTokens)
        {
            return "The peer gave a session token away, but tokens must not move.";
        }

        switch (spdu.Kind)
        {
            case var _ when OwesResyncAck:
                return $"The SPDU {spdu.Kind} arrived during a resynchronization.";
            case SpduKind.DataTransfer or SpduKind.TypedData or SpduKind.GiveTokens or SpduKind.PleaseTokens:
                return null;
            case SpduKind.MinorSyncPoint when !_peerHasToken:
                return "The peer set a synchronization point without having the token.";
            case SpduKind.MinorSyncPoint when spdu.Serial == _nextSerial && _nextSerial < SerialMax:
                _nextSerial++;
                return null;
            case SpduKind.MinorSyncAck
                when isInitiator && spdu.Serial >= _firstUnconfirmed && spdu.Serial < _nextSerial:
                _firstUnconfirmed = spdu.Serial.Value + 1;
                return null;
            case SpduKind.MinorSyncPoint or SpduKind.MinorSyncAck:
                return $"The SPDU {spdu.Kind} has the wrong serial number '{spdu.Serial}'; the next is {_nextSerial}.";
            case SpduKind.Resynchronize when spdu is { ResyncType: Abandon, Serial: { } proposed }:
                return ReceiveResynchronize(proposed, (byte)(spdu.TokenSetting & TokenMask));
            case SpduKind.Resynchronize:
                return "A resynchronization needs the type abandon and a serial number.";
            case SpduKind.ResynchronizeAck when AwaitsResyncAck && spdu.Serial is { } agreed:
                AwaitsResyncAck = false;
                _nextSerial = _firstUnconfirmed = agreed; // ISODE may answer with a lower number than was proposed
                return null;
            default:
                return spdu.UnsupportedUnit is { } unit
                    ? $"The SPDU {spdu.Kind} needs the functional unit {unit}, which was not agreed."
                    : $"The SPDU {spdu.Kind} is unexpected.";
        }
    }

    private string? ReceiveResynchronize(int serial, byte token)
    {
        (AwaitsResyncAck, OwesResyncAck) = (false, true);
        _nextSerial = _firstUnconfirmed = Math.Max(_nextSerial, serial);
        _tokenReply = token != AcceptorChooses ? token : isInitiator ? AcceptorSide : RequestorSide;
        return !isInitiator && token == AcceptorSide ? "A resynchronization must leave the token with the initiator."
            : null;
    }
}
