using Ccr.Databases.Branches.Sharing;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>What a driver's connection keeps when it moves between its own session and those of branches.</summary>
/// <param name="start">What the connection has begun with.</param>
/// <param name="home">Null for a connection whose user name is a token.</param>
internal sealed class DriverState(SessionStart start, Home? home)
{
    public SessionStart Start => start;

    public Home? Home => home;

    public MessageBuffer ToProgram { get; } = new();

    public MessageBuffer ToServer { get; } = new();

    public StatementTable Statements { get; } = new();

    public ReportedParameters Parameters { get; } = new(start.Session.Parameters);

    /// <summary>The settings to which RESET returns. The names are in lower case.</summary>
    public OwnSettings<string> Startup { get; set; } = OwnSettings<string>.None;

    public bool IsGreeted { get; set; }
}
