using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Chooses the deciding database where the program names none (ADR 0012). A branch is named when it begins, before
/// anybody knows the rest of its action. So the first database of an action decides; one that cannot names the database
/// that could in its last action. A wrong guess costs time only: the manager's log decides then.
/// </summary>
internal sealed class DeciderChoice(XaDatabase database) : IDeciderChoice
{
    private volatile XaDatabase? _partner;
    private CcrClient? _toldOfService;

    private XaDatabase Database => database;

    private bool MayDecide => database.SharesDecisions && database.Decider.Objection is null;

    /// <summary>The database that a new branch at this one names as its decider, or null.</summary>
    public XaDatabase? For(AtomicAction action, BranchMode mode)
    {
        if (!database.SharesDecisions || mode == BranchMode.ReadOnly)
        {
            return database.DecidedBy;
        }

        database.Decider.SayWhyNot(action.Client);
        lock (action.State.Lock)
        {
            DeciderChoice chosen = (DeciderChoice)(action.Choice ??= First(action));
            return chosen != this && action.AtManager.IsUnknown ? chosen.Database : null;
        }
    }

    /// <inheritdoc/>
    public void FellBack(AtomicAction action)
    {
        if (action.AtManager.IsExtended && action.Enlisted.All is [XaBranch { IsReadOnly: false } only]
            && only.Where == database
            && (only.IsOfSlot || Interlocked.Exchange(ref _toldOfService, action.Client) == action.Client))
        {
            return; // the usual call to a service: this database decides others, or it was logged before
        }

        XaDatabase[] changed =
            [.. action.Enlisted.All.OfType<XaBranch>().Where(one => !one.IsReadOnly).Select(one => one.Where)];
        if (WhyNot(action, changed) is { } why)
        {
            string names = string.Join(", ", changed.Select(one => one.Name).Order(StringComparer.Ordinal));
            action.Client.Lines.InformOnce($"The manager's log decides about transactions over {names}: {why}");
        }

        if (Array.Find(changed, one => one.Choice.MayDecide) is { } able)
        {
            Array.ForEach(changed, one => one.Choice._partner = able);
        }
    }

    private DeciderChoice First(AtomicAction action) =>
        !MayDecide && _partner is { Choice.MayDecide: true } partner
        && (action.AtManager.Standalone is not null || partner.Registration!.IsAt(action.Manager))
            ? partner.Choice
            : this;

    /// <summary>Null where the chosen database says it itself, or is only not ready yet.</summary>
    private string? WhyNot(AtomicAction action, XaDatabase[] changed) =>
        changed.Length == 0 || changed.Any(one => one.IsTenant) ? null
        : action.AtManager.IsExtended || action.Enlisted.All.Any(one => one is not XaBranch)
            ? "a service or another resource takes part, for which no database here can decide."
        : Array.Find(changed, one => !one.SharesDecisions) is { } apart
            ? $"{apart.Name} is set up to leave its decisions to the log, or to a database that it names."
        : !changed.Contains(database) && changed.Any(one => one.Choice.MayDecide)
            ? $"{changed[0].Name} was opened first, cannot decide, and expected {database.Name} to. Open a database "
                + "that can decide first."
        : null;
}
