using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// Writes what a restart on the backup needs beside the segments: launch record, settings, parts and pairing.
/// <see cref="BackupHandler"/> calls it for each checkpoint, before that is prepared.
/// </summary>
internal sealed class RestartFilesWriter(CheckpointServerOptions options, GroupStore store, PartHistory history)
{
    private byte[] _written = [];

    /// <summary>How the group is kept; null: no checkpoint has come yet.</summary>
    private GroupSettings? Settings { get; set; }

    /// <summary>The first checkpoint of the current pairing and program. Trials of earlier ones do not count.</summary>
    internal long FirstToTry { get; private set; }

    /// <summary>Before the checkpoint is prepared.</summary>
    internal void Keep(BackupOffer offer, Action<GroupSettings>? learnt)
    {
        KeepRun(offer.Checkpoint, offer.Launch.Span, JournalCodec.Read(offer.Record.ToArray()));
        bool isNew = KeepSettings(offer);
        history.Note(
            offer.Checkpoint,
            (offer.Parts ?? []).ToDictionary(one => PartHistory.KeyOf(options.Node, one), one => one.Host),
            store);
        if (offer.Pairing is { } pairing)
        {
            KeepPairing(pairing, offer.Checkpoint);
        }
        else if (isNew)
        {
            Pairing.Forget(options.Folder);
        }

        options.Folder.NoteAlone(offer.Alone ? offer.Checkpoint : 0);
        options.Folder.NoteEnded(false);
        options.Folder.LastEnd = null;
        if (isNew)
        {
            learnt?.Invoke(Settings!);
        }
    }

    /// <summary>A new run has another launch record, or at least begins with a full checkpoint.</summary>
    internal void KeepRun(long checkpoint, ReadOnlySpan<byte> launch, JournalRecord taken)
    {
        if (KeepLaunchRecord(launch) || taken is StoredCheckpoint { Previous: 0 })
        {
            FirstToTry = checkpoint;
        }
    }

    private void KeepPairing(BackupPairing offered, long checkpoint)
    {
        Pairing? known = Pairing.Read(options.Folder);
        if (known is { Role: PairingRole.Alone })
        {
            throw new InvalidDataException($"{options.Node} has won at the witness, and is taking over.");
        }

        // After an exit, the earlier checkpoints belong to another run of the program.
        if (known?.Id != offered.Id || options.Folder.HasEnded)
        {
            Pairing pairing =
                new(offered.Id, PairingRole.Backup, offered.Primary.Value, Settings!.Witness!, checkpoint);
            (pairing with { Register = offered.Register }).Write(options.Folder);
            FirstToTry = checkpoint;
        }
        else if (known.Register != offered.Register)
        {
            (known with { Register = offered.Register }).Write(options.Folder);
        }
    }

    private bool KeepLaunchRecord(ReadOnlySpan<byte> bytes)
    {
        string path = options.Folder.LaunchRecord;
        if (bytes.IsEmpty || (File.Exists(path) && bytes.SequenceEqual(File.ReadAllBytes(path))))
        {
            return false;
        }

        LaunchRecord.Write(path, bytes.ToArray());
        return true;
    }

    /// <summary>
    /// A restart here keeps the group as it was kept there, with the manager of this node. With a witness it can do
    /// without a backup until the other node is back to be that.
    /// </summary>
    private bool KeepSettings(BackupOffer offer)
    {
        GroupSettings told = GroupSettings.Of(offer.Settings.Span);
        Settings = told.Witness is null != offer.Pairing is null
            ? throw new InvalidDataException(
                "The other node sent a witness without a pairing, or a pairing without a witness.")
            : told with
            {
                Keep = options.Settings.Keep,
                Node = options.Settings.Node,
                Backup = offer.Pairing?.Primary.Value,
                Listen = told.Listen is null ? null : options.Settings.Listen,
                ListenHost = told.Listen is null ? null : options.Settings.ListenHost,
            };
        if (Settings.ToBytes().AsSpan().SequenceEqual(_written))
        {
            return false;
        }

        _written = Settings.ToBytes();
        DurableFile.Replace(Path.Combine(options.Folder.Root, GroupSettings.FileName), [.. _written, (byte)'\n']);
        return true;
    }
}
