namespace Ccr.Artemis;

/// <summary>
/// Something beside the group's processes that belongs to each of its checkpoints, and goes back with them. Who cannot
/// do its part throws a <see cref="CheckpointFailedException"/>.
/// </summary>
internal interface ICutParty
{
    /// <summary>An attempt begins: all members can be stopped, and none is yet.</summary>
    Task WillingAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>All members stand for a checkpoint, and nobody has looked at them yet.</summary>
    Task StandAsync(long number, CancellationToken cancellation);

    /// <summary>Their pipes and sockets are saved, and they still stand.</summary>
    Task SavedAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>The checkpoint is stored, and not promised yet.</summary>
    Task StoredAsync(long number, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>Nothing comes of the attempt, at whichever step; another one may follow.</summary>
    void GiveUp(string why)
    {
    }

    /// <summary>The processes of a checkpoint are about to be built anew.</summary>
    /// <param name="number">The checkpoint.</param>
    /// <param name="isChosen">The user has named it: later ones are undone on purpose.</param>
    /// <param name="cancellation">Ends the restart.</param>
    Task RestartAsync(long number, bool isChosen, CancellationToken cancellation);

    /// <summary>All are built, and none runs yet.</summary>
    Task BuiltAsync(CancellationToken cancellation);
}
