namespace Ccr.Artemis;

/// <summary>
/// The backup's side of the witness protocol. <see cref="BackupServer"/> asks it whether this node may take over from a
/// silent primary.
/// </summary>
internal sealed class Failover(CheckpointServerOptions options, GroupStore store) : IAsyncDisposable
{
    private readonly WitnessClient _witness = new(options);

    /// <summary>Why only an operator may resume the program here, or null.</summary>
    internal string? Loss => BackupLag.Loss(options.Folder, store) is { } loss
        ? $"{loss} Bring the primary back. To accept the loss instead, stop this command, and run 'ccrctl artemis "
            + $"restart {options.Folder.InShell}'."
        : null;

    /// <summary>
    /// Before a node keeps the backup of a group that has run on it: checkpoints that the other node has left behind
    /// are removed, since those that come have the same numbers.
    /// </summary>
    /// <exception cref="IOException">They are not known to be out of date.</exception>
    internal static async Task RemoveOutdatedAsync(CheckpointServerOptions options, CancellationToken cancellation)
    {
        GroupFolder folder = options.Folder;
        if (Pairing.Read(folder) is not { Role: not PairingRole.Backup } pairing)
        {
            return;
        }

        if (pairing.Role == PairingRole.Primary)
        {
            WitnessClient witness = new(options);
            await using (witness.ConfigureAwait(false))
            {
                string? winner = await witness.AskUntilAnsweredAsync(
                    () => pairing, null, options.Events, cancellation)
                    .ConfigureAwait(false);
                pairing = winner is null ? pairing : pairing.WonBy(winner);
            }
        }

        if (pairing.Role != PairingRole.Outdated || folder.AnyMember is not null)
        {
            throw new IOException(folder.AnyMember is { } pid
                ? $"The program of '{folder.Name}' is still running here as process {pid}. Stop it first."
                : $"{pairing.Partner} has not taken '{folder.Name}' over, so the checkpoints here may be the newest. "
                    + $"Resume it with 'ccrctl artemis restart {folder.InShell}', or remove the group.");
        }

        folder.Claim().Dispose();
        await DoorSupervisor.RemoveLeftoversAsync(options, cancellation).ConfigureAwait(false);
        folder.RemoveJournal(); // first, so that a crash never leaves checkpoints without their pairing
        folder.RemoveOutdated();
        using (folder.Claim())
        {
            folder.Sender = pairing.Partner;
        }

        options.Events.OutdatedCheckpointsRemoved(pairing.Partner);
    }

    /// <summary>Finds out early whether the witness can be reached, and keeps the connection to it open.</summary>
    internal Task ProbeWitnessAsync(CancellationToken cancellation)
    {
        bool hasTold = false;
        return _witness.ProbeAsync(() => Pairing.Read(options.Folder), (pairing, _) =>
        {
            StatusProblem? problem = _witness.ProblemWith(pairing);
            if (problem is not null && !hasTold)
            {
                options.Events.BackupWithoutWitness(problem.Text);
            }

            hasTold = problem is not null;
        }, cancellation);
    }

    /// <inheritdoc cref="WitnessClient.ProblemWith"/>
    internal StatusProblem? WitnessProblem(Pairing pairing) => _witness.ProblemWith(pairing);

    /// <summary>Null if this node has won, otherwise the reason why it may not take over.</summary>
    /// <param name="isLost">Asked again when the witness answers: this node may have been the one cut off.</param>
    /// <param name="cancellation">Ends it.</param>
    internal async Task<string?> ClaimAsync(Func<bool> isLost, CancellationToken cancellation)
    {
        if (Pairing.Read(options.Folder) is not { } pairing)
        {
            return "The group has no witness, and silence does not prove that the other machine has stopped.";
        }

        if (pairing.Lacks(store) is { } lack)
        {
            return lack;
        }

        if (options.Folder.HasEnded)
        {
            return "The checkpoints here are those of a program that has exited by itself.";
        }

        string? winner;
        try
        {
            winner = await _witness.AskAsync(pairing, cancellation).ConfigureAwait(false);
        }
        catch (IOException failed)
        {
            return $"{ReplicationLog.NoWitness} {pairing.Witness}: {failed.Message}";
        }

        if (winner is null && !isLost())
        {
            return $"{pairing.Partner} is responding again.";
        }

        if (winner is null && Loss is { } loss)
        {
            return loss;
        }

        try
        {
            winner ??= await _witness.ClaimAsync(Unchanged, options.Events, cancellation)
                .ConfigureAwait(false);
            _ = Unchanged();
        }
        catch (CheckpointFailedException changed)
        {
            return changed.Message;
        }

        if (pairing.WonBy(winner) is { Role: PairingRole.Alone } won)
        {
            won.Write(options.Folder);
            return null;
        }

        return $"{pairing.Partner} has continued alone, and the checkpoints here are out of date.";

        Pairing Unchanged() => Pairing.Read(options.Folder) == pairing
            ? pairing
            : throw new CheckpointFailedException($"{pairing.Partner} is responding again.");
    }

    public ValueTask DisposeAsync() => _witness.DisposeAsync();
}
