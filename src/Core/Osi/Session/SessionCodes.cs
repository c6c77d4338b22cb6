namespace Ccr.Osi;

/// <summary>The SPDU identifiers (X.225) of the functional units that CCR uses.</summary>
internal enum SpduKind
{
    GiveTokens = 1,
    PleaseTokens = 2,
    Finish = 9,
    Disconnect = 10,
    Refuse = 12,
    Connect = 13,
    Accept = 14,
    Abort = 25,
    AbortAccept = 26,
    TypedData = 33,
    ResynchronizeAck = 34,
    MinorSyncPoint = 49,
    MinorSyncAck = 50,
    Resynchronize = 53,

    /// <summary>Its identifier is 1 too. It differs from <see cref="GiveTokens"/> by being second in a TSDU.</summary>
    DataTransfer = 0x101,
}

/// <summary>The codes of session parameters and parameter groups.</summary>
internal enum SessionParameter : byte
{
    ConnectAcceptItem = 5,
    SyncType = 15,
    Tokens = 16,
    TransportDisconnect = 17,
    ProtocolOptions = 19,
    Requirements = 20,
    Version = 22,
    InitialSerialNumber = 23,
    Enclosure = 25,
    TokenSetting = 26,
    ResyncType = 27,
    SerialNumber = 42,
    AckUserData = 46,
    Reason = 50,
    CalledSelector = 52,
    DataOverflow = 60,
    UserData = 193,
    ExtendedUserData = 194,
}

/// <summary>The session functional units, as bits of <see cref="SessionParameter.Requirements"/>.</summary>
[Flags]
internal enum SessionUnits
{
    None = 0,
    HalfDuplex = 0x1,
    Duplex = 0x2,
    ExpeditedData = 0x4,
    MinorSynchronize = 0x8,
    MajorSynchronize = 0x10,
    Resynchronize = 0x20,
    ActivityManagement = 0x40,
    NegotiatedRelease = 0x80,
    CapabilityData = 0x100,
    Exceptions = 0x200,
    TypedData = 0x400,
    SymmetricSynchronize = 0x800,
    DataSeparation = 0x1000,
}

/// <summary>The reason codes of REFUSE.</summary>
internal enum SessionRefusal : byte
{
    NotSpecified = 0,
    TemporaryCongestion = 1,
    RejectedByUser = 2,
    SelectorUnknown = 129,
    UserNotAttached = 130,
    ProviderCongestion = 131,
    VersionNotSupported = 132,
    RejectedByProvider = 133,
    ImplementationRestriction = 134,
}
