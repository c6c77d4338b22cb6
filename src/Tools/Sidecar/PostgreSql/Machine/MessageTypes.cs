namespace Ccr.Sidecar;

/// <summary>The types of a driver's messages, by their names in PostgreSQL's manual.</summary>
internal static class Frontend
{
    public const char Query = 'Q', FunctionCall = 'F', Terminate = 'X', Password = 'p';
    public const char Parse = 'P', Bind = 'B', Describe = 'D', Execute = 'E', Close = 'C', Flush = 'H', Sync = 'S';
    public const char CopyData = 'd', CopyDone = 'c', CopyFail = 'f';

    /// <summary>The first byte of Describe and Close, which says what the name stands for.</summary>
    public const char Statement = 'S', Portal = 'P';
}

/// <summary>The types of a server's messages, by their names in PostgreSQL's manual.</summary>
internal static class Backend
{
    public const char Authentication = 'R', BackendKeyData = 'K', NegotiateProtocolVersion = 'v';
    public const char ParameterStatus = 'S', NoticeResponse = 'N', NotificationResponse = 'A';
    public const char ReadyForQuery = 'Z', ErrorResponse = 'E';
    public const char ParseComplete = '1', BindComplete = '2', CloseComplete = '3';
    public const char ParameterDescription = 't', RowDescription = 'T', NoData = 'n', DataRow = 'D';
    public const char CommandComplete = 'C', EmptyQueryResponse = 'I', PortalSuspended = 's';
    public const char CopyInResponse = 'G', CopyBothResponse = 'W';

    /// <summary>The status in ReadyForQuery.</summary>
    public const char Idle = 'I', InTransaction = 'T', InFailedTransaction = 'E';
}
