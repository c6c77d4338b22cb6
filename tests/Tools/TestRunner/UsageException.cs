namespace Ccr.TestRunner;

/// <summary>The command line or a table is wrong. The program prints the message, and exits with 2.</summary>
internal sealed class UsageException(string message) : Exception(message);
