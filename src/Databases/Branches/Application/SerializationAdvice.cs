using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>Explains a serialization failure to a user whose TransactionScope has the default level.</summary>
internal static class SerializationAdvice
{
    public const string Text =
        "This TransactionScope is Serializable, the default of .NET, and that level expects retries. Use "
        + "CcrRuntime.RunAsync, which retries, or give the scope TransactionOptions with IsolationLevel.ReadCommitted.";

    public static void AddTo(Exception error)
    {
        if (error is DbException { SqlState: "40001" })
        {
            DriverErrors.Append(error, Text);
        }
    }
}
