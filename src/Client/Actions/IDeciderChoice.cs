namespace Ccr.Client;

/// <summary>The database that was chosen to decide about an action, where the program named none (ADR 0012).</summary>
internal interface IDeciderChoice
{
    /// <summary>The manager's log decides after all: says why, once, and learns for the next action.</summary>
    void FellBack(AtomicAction action);
}
