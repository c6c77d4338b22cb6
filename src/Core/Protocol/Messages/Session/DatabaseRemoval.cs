namespace Ccr.Protocol.Messages;

/// <summary>When a database may be taken out of its node.</summary>
internal enum DatabaseRemoval
{
    /// <summary>Only when it can be seen that nothing of the node is prepared there.</summary>
    WhenClean = 0,

    /// <summary>Whatever was prepared there: the database is gone for good.</summary>
    Gone = 1,
}
