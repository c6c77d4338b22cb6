using System.Data.Common;

namespace Ccr.ApplicationSimulation.Servers;

/// <summary>The errors that both engines have.</summary>
internal enum ErrorCode
{
    DuplicateKey,
    NullValue,
    NoTable,
    NoSavepoint,
    LockTimeout,
    Deadlock,
    Cancelled,
    Denied,
}

/// <summary>An error as Npgsql or MySqlConnector reports it. Ccr reads the public properties by their names.</summary>
internal sealed class ServerException : DbException
{
    public ServerException(string message, string state, int number = 0)
        : base(message)
    {
        (SqlState, Number, Routine) = (state, number, "model");
        Data["Server Error Code"] = number == 0 ? null : number;
    }

    /// <summary>The connection has failed.</summary>
    public ServerException(string message, Exception cause)
        : base(message, cause)
    {
    }

    public override string? SqlState { get; }

    public int Number { get; }

    public string? Routine { get; }

    public override bool IsTransient => SqlState is null or "40001" or "40P01" or "55P03" or "57P01" || Number == 1205;
}
