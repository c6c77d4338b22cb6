namespace Ccr.Artemis;

/// <summary>The porter does not answer.</summary>
internal sealed class NetworkGoneException() : IOException("The group's network is gone: its program has ended.");
