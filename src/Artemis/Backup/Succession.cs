namespace Ccr.Artemis;

/// <summary>A backup's dealings with the witness: whether it may go on with a program that is not heard of.</summary>
internal sealed class Succession(CheckpointServerOptions options, GroupStore store) : IAsyncDisposable
{
    private readonly WitnessLine _witness = new(options);

    /// <summary>
    /// Before a node keeps the backup of a group that has run on it: checkpoints that the other node has left behind
    /// are removed, since those that come have the same numbers.
    /// </summary>
    /// <exception cref="IOException">They are not known to be out of date.</exception>
    internal static async Task MakeRoomAsync(CheckpointServerOptions options, CancellationToken cancellation)
    {
        GroupFolder folder = options.Folder;
        if (Pairing.Read(folder) is not { Role: not PairingRole.Backup } pairing)
        {
            return;
        }

        if (pairing.Role == PairingRole.Primary)
        {
            WitnessLine witness = new(options);
            await using (witness.ConfigureAwait(false))
            {
                string? winner = await witness.InsistAsync(pairing, null, options.Log, cancellation)
                    .ConfigureAwait(false);
                pairing = winner is null ? pairing : pairing.WonBy(winner);
            }
        }

        if (pairing.Role != PairingRole.Outdated || folder.AnyMember is not null)
        {
            throw new IOException(folder.AnyMember is { } pid
                ? $"The program of '{folder.Name}' is alive here as process {pid}: end it first."
                : $"{pairing.Partner} has not taken '{folder.Name}' over, and the checkpoints here may be the newest: "
                    + $"go on with 'ccrctl artemis restart {folder.InShell}', or remove the group.");
        }

        folder.Claim().Dispose();
        folder.Remove();
        options.Log($"The program has gone on at {pairing.Partner}: the older checkpoints here are removed.");
    }

    /// <summary>Finds out early whether the witness can be reached, and leaves the way to it open.</summary>
    internal async Task MeetAsync(CancellationToken cancellation)
    {
        try
        {
            if (Pairing.Read(options.Folder) is { } pairing)
            {
                await _witness.AskAsync(pairing, cancellation).ConfigureAwait(false);
            }
        }
        catch (IOException failed)
        {
            options.Log($"{Partner.NoWitness}, so that the program could not go on here: {failed.Message}");
        }
    }

    /// <summary>Null when this node has won, else why it may not go on, in a sentence.</summary>
    /// <param name="isLost">Asked again when the witness answers: this node may have been the one cut off.</param>
    /// <param name="cancellation">Ends it.</param>
    internal async Task<string?> ClaimAsync(Func<bool> isLost, CancellationToken cancellation)
    {
        if (Pairing.Read(options.Folder) is not { } pairing)
        {
            return "The group has no witness, and silence is no proof that the other machine does not run on.";
        }

        if (pairing.Lacks(store) is { } lack)
        {
            return lack;
        }

        string? winner;
        try
        {
            winner = await _witness.AskAsync(pairing, cancellation).ConfigureAwait(false);
        }
        catch (IOException failed)
        {
            return $"{Partner.NoWitness} {pairing.Witness}: {failed.Message}";
        }

        if (winner is null && !isLost())
        {
            return $"{pairing.Partner} is heard of again.";
        }

        winner ??= await _witness.ClaimAsync(pairing, options.Log, cancellation).ConfigureAwait(false);
        if (pairing.WonBy(winner) is { Role: PairingRole.Alone } won)
        {
            won.Write(options.Folder);
            return null;
        }

        return $"{pairing.Partner} has gone on alone, and the checkpoints here are out of date.";
    }

    public ValueTask DisposeAsync() => _witness.DisposeAsync();
}
