using System.Text;

namespace Ccr.Sidecar;

/// <summary>An ErrorResponse of the server.</summary>
internal sealed record ServerError(string Severity, string Code, string Message)
{
    /// <summary>The code of each statement that follows an error in a transaction.</summary>
    public const string InFailedTransaction = "25P02";

    public bool EndsSession => Severity is "FATAL" or "PANIC";

    public bool IsConsequence => Code == InFailedTransaction;

    /// <summary>A serialization failure or a deadlock, which only a new attempt of the transaction can solve.</summary>
    public bool IsConflict => Code is "40001" or "40P01";

    /// <summary>Reads the fields of a message, which may be cut short.</summary>
    public static ServerError Of(ReadOnlySpan<byte> body)
    {
        ServerError error = new("ERROR", "XX000", "");
        foreach (Range range in body.Split((byte)0))
        {
            if (body[range] is [byte field, .. var value])
            {
                // V follows S, and is not translated. PgBouncer sends only S.
                error = (char)field switch
                {
                    'S' or 'V' => error with { Severity = Encoding.UTF8.GetString(value) },
                    'C' => error with { Code = Encoding.UTF8.GetString(value) },
                    'M' => error with { Message = Encoding.UTF8.GetString(value) },
                    _ => error,
                };
            }
        }

        return error;
    }
}
