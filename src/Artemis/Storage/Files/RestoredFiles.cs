namespace Ccr.Artemis.Storage.Files;

/// <summary>
/// Tells the next checkpoint which files a take-over has just restored. They have new change times and inode numbers,
/// so that checkpoint would otherwise read them all.
/// </summary>
internal static class RestoredFiles
{
    private const int TicksMax = 20;

    /// <summary>Call it when the image has served for the restart, and before the program runs.</summary>
    /// <param name="image">The next checkpoint builds on it.</param>
    /// <param name="restored">Its files that were restored, with what they were then.</param>
    internal static void NoteIn(CheckpointImage image, IReadOnlyList<(FileImage File, FileState State)> restored)
    {
        for (int ticks = 0; ticks < TicksMax && !restored.All(one => IsSettled(one.State)); ticks++)
        {
            Thread.Sleep(1);
        }

        foreach ((FileImage file, FileState state) in restored.Where(one => IsSettled(one.State)))
        {
            FileVersion version = file.Version with
            {
                Key = state.Key,
                ChangedNs = state.ChangedNs,
                CapturedAtNs = FileClock.NowNs + FileCapture.RacyNs, // the tick is known to be over
            };
            if (state.Key == file.Version.Key)
            {
                image.Files[state.Key] = file with { Version = version };
            }
            else
            {
                // Where another file had that key, the segments lay the next version over that one.
                PageMap blocks = new();
                blocks.Set(file.Blocks.InOrder());
                image.Files.TryAdd(state.Key, new FileImage(version, blocks) { HasNewKey = true });
            }
        }
    }

    /// <summary>From now on, each write gives the file another change time.</summary>
    private static bool IsSettled(FileState file) => FileClock.IsOver(file.ChangedNs, FileClock.NowNs);
}
