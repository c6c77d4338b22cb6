namespace Ccr.Os;

/// <summary>
/// A force that failed. Whether the data are durable is unknown, and stays so: the system may have dropped what it
/// could not write, and would report success for the next force.
/// </summary>
internal sealed class ForceFailedException(string message, Exception? cause = null) : IOException(message, cause);
