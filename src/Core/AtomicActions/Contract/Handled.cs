namespace Ccr.Core.AtomicActions.Contract;

/// <summary>
/// The value of a switch expression whose arms only have effects. The compiler reports a missing case of a closed type
/// in an expression, but not in a statement.
/// </summary>
internal readonly struct Handled
{
    /// <summary>Calls the handler of one case. With a static lambda, that allocates nothing.</summary>
    public static Handled By<TOwner, TCase>(TOwner owner, TCase value, Action<TOwner, TCase> handler)
    {
        handler(owner, value);
        return default;
    }
}
