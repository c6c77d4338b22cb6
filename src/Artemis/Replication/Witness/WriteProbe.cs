namespace Ccr.Artemis;

/// <summary>
/// Keeps writing a file as a claim would, so that a witness can report a full, read-only or hanging disk before a
/// failover needs it. The file also reserves the space for one claim.
/// </summary>
internal sealed class WriteProbe(string directory, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Hanging = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly string _path = Path.Combine(directory, ".probe");
    private long? _beganAt;
    private volatile string? _failure;

    internal Task Writing { get; private set; } = Task.CompletedTask;

    internal static string Describe(Exception failed) => $"It cannot write to its disk: {failed.Message}";

    /// <summary>Why the last write failed, or null. Only the first call waits for the disk.</summary>
    internal string? Check()
    {
        lock (_lock)
        {
            if (_beganAt is not { } at)
            {
                _beganAt = time.GetTimestamp();
                Write();
            }
            else if (Writing.IsCompleted && time.GetElapsedTime(at) >= Interval)
            {
                (_beganAt, Writing) = (time.GetTimestamp(), Task.Run(Write));
            }
            else if (time.GetElapsedTime(at) >= Hanging)
            {
                return $"A write to its disk has not finished within {Hanging.TotalSeconds:F0} s.";
            }

            return _failure;
        }
    }

    /// <summary>Writes a claim durably, if necessary into the reserved space.</summary>
    internal void Store(string path, byte[] content)
    {
        try
        {
            DurableFile.Replace(path, content);
        }
        catch (IOException) when (File.Exists(_path))
        {
            File.Delete(_path);
            DurableFile.Replace(path, content);
        }
    }

    private void Write()
    {
        try
        {
            DurableFile.Replace(_path, "v1 probe\n"u8);
            _failure = null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _failure = Describe(e);
        }
    }
}
