using System.Data.Common;
using System.Reflection;

namespace Ccr.Resources.Xa;

/// <summary>Explains a serialization failure to a user whose TransactionScope has the default level.</summary>
internal static class SerializationAdvice
{
    public const string Text =
        "This TransactionScope is Serializable, the default of .NET, and that level expects retries. Use "
        + "CcrRuntime.RunAsync, which retries, or give the scope TransactionOptions with IsolationLevel.ReadCommitted.";

    private static readonly FieldInfo? Message =
        typeof(Exception).GetField("_message", BindingFlags.Instance | BindingFlags.NonPublic);

    /// <summary>Extends the message in place. Programs catch the driver's type, so it cannot be wrapped.</summary>
    public static void AddTo(Exception error)
    {
        if (error is DbException { SqlState: "40001" })
        {
            Message?.SetValue(error, $"{error.Message}\n{Text}");
        }
    }
}
