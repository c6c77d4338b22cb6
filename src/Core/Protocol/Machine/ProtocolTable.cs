namespace Ccr.Protocol.Machine;

/// <summary>What a protocol machine makes of one event in one state.</summary>
internal enum Verdict
{
    /// <summary>The event is acted upon, and the state changes to <see cref="Cell{TState,TAction}.Next"/>.</summary>
    Do,

    /// <summary>The event is ignored; the state stays.</summary>
    Drop,

    /// <summary>The peer broke the protocol: C-P-ERROR, the association is aborted, then LOSS.</summary>
    ProtocolError,

    /// <summary>A request of our own that cannot be made in this state: a fault of ours, never of the peer.</summary>
    Impossible,
}

/// <summary>One cell of a state table.</summary>
/// <param name="Verdict">What becomes of the event.</param>
/// <param name="Action">What is to be done; default for none.</param>
/// <param name="Next">The state after it.</param>
/// <param name="Clause">Where the row comes from.</param>
internal readonly record struct Cell<TState, TAction>(Verdict Verdict, TAction Action, TState Next, string Clause)
    where TState : struct, Enum
    where TAction : struct, Enum;

/// <summary>
/// The state table of a protocol machine: it looks like the one of ccr-standard.md 9. A cell is
/// "ACTION, ACTION; NEXT" (either part may be missing), "drop", "-" (protocol error) or "." (impossible: a request of
/// our own that nobody may make here).
/// </summary>
internal sealed class ProtocolTable<TState, TEvent, TAction>(string text)
    where TState : struct, Enum
    where TEvent : struct, Enum
    where TAction : struct, Enum
{
    private readonly TextTable<TState, TEvent, Cell<TState, TAction>> _table = new(text, ReadCell);

    internal Cell<TState, TAction> this[TState state, TEvent happening] => _table[state, happening];

    /// <summary>The cell for an event that happens now.</summary>
    internal Cell<TState, TAction> Take(TState state, TEvent happening) => _table.Take(state, happening);

    /// <summary>Cells that events can reach and none has, as "EVENT in STATE".</summary>
    internal IEnumerable<string> NeverTaken() =>
        _table.NeverTaken(static cell => cell.Verdict is Verdict.Do or Verdict.Drop);

    private static Cell<TState, TAction> ReadCell(string text, TState state, string clause)
    {
        switch (text)
        {
            case "-":
                return new(Verdict.ProtocolError, default, state, clause);
            case ".":
                return new(Verdict.Impossible, default, state, clause);
            case "drop":
                return new(Verdict.Drop, default, state, clause);
        }

        string[] halves = text.Split(';', StringSplitOptions.TrimEntries);
        long actions = 0;
        if (halves.Length == 2)
        {
            foreach (string name in halves[0].Split(',', StringSplitOptions.TrimEntries))
            {
                actions |= Convert.ToInt64(TextTable.Named<TAction>(name), null);
            }
        }

        var action = (TAction)Enum.ToObject(typeof(TAction), actions);
        return new(Verdict.Do, action, TextTable.Named<TState>(halves[^1]), clause);
    }
}
