namespace Ccr.Http;

/// <summary>
/// The memory for answers that are kept until their callers have them. An answer that finds no place is not kept: if
/// its request arrives once more, that one is refused, and the action rolled back.
/// </summary>
internal sealed class AnswerSpace
{
    /// <summary>The longest answer that is kept.</summary>
    public const int AnswerOctetsMax = 64 * 1024;

    /// <summary>All that one service keeps.</summary>
    public const long OctetsMax = 32 * 1024 * 1024;

    private long _taken;

    /// <summary>How much is taken now.</summary>
    public long Taken => Volatile.Read(ref _taken);

    /// <summary>Takes a place, or nothing.</summary>
    public bool TryTake(int octets)
    {
        if (Interlocked.Add(ref _taken, octets) <= OctetsMax)
        {
            return true;
        }

        GiveBack(octets);
        return false;
    }

    /// <summary>The answer is gone.</summary>
    public void GiveBack(int octets) => Interlocked.Add(ref _taken, -octets);
}
