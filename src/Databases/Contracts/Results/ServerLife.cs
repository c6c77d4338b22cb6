namespace Ccr.Resources.Xa;

/// <summary>How far a server that answers now is the one that answered before.</summary>
/// <param name="Started">What tells this life of it from any other; another one begins with each start.</param>
/// <param name="Timeline">
/// Which line of the database's history it goes on. No restart changes it: another one begins when a copy takes the
/// server's place, or an older state is restored, and what was done last may be missing there. 0: it does not say.
/// </param>
public sealed record ServerLife(long Started, int Timeline);
