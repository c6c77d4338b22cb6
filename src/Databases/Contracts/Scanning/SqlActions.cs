namespace Ccr.Databases.Contracts.Scanning;

/// <summary>What the statements of a text do, as far as their tokens show.</summary>
[Flags]
internal enum SqlActions
{
    /// <summary>Only queries and settings.</summary>
    None = 0,

    /// <summary>A statement begins with a verb such as INSERT or CREATE.</summary>
    Writes = 1,

    /// <summary>A statement is no query, or has the keyword of a write inside.</summary>
    MayWrite = 2,

    /// <summary>A statement that is no query, such as SET or EXPLAIN, may call a function.</summary>
    Calls = 4,
    BeginsTransaction = 8,
    EndsTransaction = 16,

    /// <summary>A statement asks for READ WRITE.</summary>
    AllowsWrites = 32,
}
