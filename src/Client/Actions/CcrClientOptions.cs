using Microsoft.Extensions.Logging;

namespace Ccr.Client;

/// <summary>The options of a <see cref="CcrClient"/>.</summary>
public sealed record CcrClientOptions
{
    /// <summary>
    /// The program's name in the manager's status, for example "orders-service". The default stands for the name of the
    /// executable.
    /// </summary>
    public string Program { get; init; } = "client";

    /// <summary>How often to try to connect, with exponential backoff, before failing.</summary>
    public int ConnectAttempts { get; init; } = ClientLimits.ConnectAttemptsMax;

    /// <summary>How long to query the outcome if the connection is lost during a commit.</summary>
    public TimeSpan OutcomePatience { get; init; } = ClientLimits.OutcomePatience;

    /// <summary>How long the acknowledgement of an outcome may wait to be sent with another message.</summary>
    public TimeSpan AcknowledgeDelay { get; init; } = ClientLimits.AcknowledgeDelay;

    /// <summary>Receives log messages about failed and lost connections.</summary>
    public Action<string>? Log { get; init; }

    /// <summary>Receives the same messages as <see cref="Log"/>, in the category "Ccr.Client".</summary>
    public ILoggerFactory? LoggerFactory { get; init; }

    /// <summary>The clock for timeouts and delays.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The name from UseName or Ccr:Application, for messages. Null if there is none.</summary>
    internal string? Application { get; init; }
}
