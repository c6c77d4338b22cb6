namespace Ccr.Os;

/// <summary>What kind of file a reparse point of Windows is.</summary>
internal static class ReparseTags
{
    private const uint NameSurrogate = 0x2000_0000;

    /// <summary>
    /// True when it stands for another name: a symbolic link, a junction. False for a file whose data a filter driver
    /// keeps, as with deduplication. A tag that the system does not tell (0) counts as a link.
    /// </summary>
    internal static bool IsLink(uint tag) => tag == 0 || (tag & NameSurrogate) != 0;
}
