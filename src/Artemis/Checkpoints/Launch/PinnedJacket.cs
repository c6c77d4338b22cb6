using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// The copy of the jacket's library that a program has loaded, chosen at each run and restart. Restored threads return
/// into its code, so a restart needs the same file, whichever Ccr is installed by then. It is kept with the group and
/// in each checkpoint.
/// </summary>
/// <param name="File">Where it lies.</param>
/// <param name="SeenAs">
/// Where the program finds it: the launcher mounts it there, for the program alone, where that is another place.
/// </param>
internal sealed record PinnedJacket(string File, string SeenAs)
{
    private const string ListSigns = ": \t\n"; // the loader takes LD_PRELOAD for a list

    /// <summary>Puts a library into the group's directory, for a program that begins.</summary>
    internal static PinnedJacket Put(GroupFolder group, string installed)
    {
        string own = group.Library;
        if (!IsSame(own, installed))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(own)!);
            System.IO.File.Copy(installed, own + ".fresh", overwrite: true);
            System.IO.File.Move(own + ".fresh", own, overwrite: true);
        }

        // A directory that nothing may be executed from (noexec) keeps it for a restart elsewhere.
        return MayBeExecuted(own) ? At(own, installed) : new PinnedJacket(installed, installed);
    }

    /// <summary>The library of a checkpoint, which lies in the group's directory again.</summary>
    /// <param name="group">The group.</param>
    /// <param name="seenAs">Where the program saw it then.</param>
    /// <exception cref="IOException">Nothing may be executed from there.</exception>
    internal static PinnedJacket Again(GroupFolder group, string seenAs)
    {
        string own = group.Library;
        if (!MayBeExecuted(own))
        {
            throw new IOException(
                $"The checkpoint's jacket is in '{Path.GetDirectoryName(own)}', whose file system is mounted with "
                + "noexec. Move the groups' directory, and specify it with --dir.");
        }

        return System.IO.File.Exists(seenAs) ? new PinnedJacket(own, seenAs) : At(own, JacketFiles.Library);
    }

    private static PinnedJacket At(string own, string installed) =>
        new(own, own.AsSpan().ContainsAny(ListSigns) ? installed : own);

    private static bool IsSame(string own, string installed) =>
        System.IO.File.Exists(own)
        && System.IO.File.ReadAllBytes(own).AsSpan().SequenceEqual(System.IO.File.ReadAllBytes(installed));

    private static bool MayBeExecuted(string path)
    {
        using SafeFileHandle file = Libc.OpenWithoutLock(path, Libc.OpenReadOnly, 0);
        return NamedFiles.MayBeExecuted(file);
    }
}
