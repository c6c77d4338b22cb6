using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Transactions;

namespace Ccr.Client;

/// <summary>The TransactionScope of the running code. The runtime shows only its transaction in public.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "A missing member turns IsKnown off.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A missing member turns IsKnown off.")]
internal static class CurrentScope
{
    private const BindingFlags Hidden = BindingFlags.Static | BindingFlags.NonPublic;

    private static readonly MethodInfo? Lookup = FindLookup();
    private static readonly AsyncLocal<object?>? Keys = FindKeys();

    public static PrivateUse Use => new(
        PrivateUse.Transactions, "Finds the current `TransactionScope`.",
        "If a task of a failed attempt of RunAsync writes, Ccr only warns, and does not reject that.",
        "System.Transactions.Transaction GetCurrentTransactionAndScope",
        "System.Transactions.CallContextCurrentData s_currentTransaction");

    /// <summary>False if this runtime lacks the private members. No scope is found then.</summary>
    public static bool IsKnown => Lookup is not null && Keys is not null;

    /// <summary>Identifies the scope in which a task was started, also after that scope has ended.</summary>
    public static object? Key => Keys?.Value;

    /// <summary>The innermost scope that has not ended, and its transaction. With Suppress it has none.</summary>
    public static (TransactionScope? Scope, Transaction? Transaction) Find()
    {
        object?[] found = new object?[4]; // the default lookup; the transaction, the scope, the context's transaction
        Lookup?.Invoke(null, found);
        return (found[2] as TransactionScope, found[1] as Transaction);
    }

    private static MethodInfo? FindLookup() =>
        typeof(Transaction).GetMethod("GetCurrentTransactionAndScope", Hidden) is { } method
        && method.GetParameters() is [{ ParameterType.IsEnum: true }, { IsOut: true }, { IsOut: true }, _]
            ? method
            : null;

    /// <summary>The keys' class is not public. Every AsyncLocal of a class has the same layout.</summary>
    private static AsyncLocal<object?>? FindKeys() =>
        typeof(Transaction).Assembly.GetType("System.Transactions.CallContextCurrentData")
            ?.GetField("s_currentTransaction", Hidden)?.GetValue(null) is { } local
        && local.GetType() is { GenericTypeArguments: [{ IsClass: true }] } type
        && type.GetGenericTypeDefinition() == typeof(AsyncLocal<>)
            ? Unsafe.As<AsyncLocal<object?>>(local)
            : null;
}
