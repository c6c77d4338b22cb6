using System.ComponentModel;

namespace Ccr.Transport;

/// <summary>The folders and small files of a node, the same on every system. For Ccr's own libraries.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeFiles
{
    /// <summary>
    /// The whole path of what a user typed. The shells of Windows leave "~" or "%NAME%" to the program, and turn the
    /// end of "C:\my data\" into a quotation mark.
    /// </summary>
    public static string WholePath(string typed)
    {
        ArgumentNullException.ThrowIfNull(typed);
        string path = !OperatingSystem.IsWindows() ? typed : Environment.ExpandEnvironmentVariables(
            typed is "~" or ['~', '\\' or '/', ..] ? "%USERPROFILE%" + typed[1..] : typed).Trim('"');
        return Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
    }

    /// <summary>Makes a folder for its owner alone; one that is in use already stays as it is.</summary>
    public static void MakePrivateFolder(string path)
    {
        if (!Directory.Exists(path))
        {
            Folder.MakePrivate(path);
            FileOwner.TakeFromFolder(path);
        }
        else if (OperatingSystem.IsWindows())
        {
            AccessLists.CloseUnused(path);
        }
    }

    /// <summary>Puts a file in the place of another one, which somebody may be reading.</summary>
    public static void Replace(string fresh, string path)
    {
        if (OperatingSystem.IsWindows())
        {
            Disk.Rename(fresh, path);
        }
        else
        {
            File.Move(fresh, path, overwrite: true);
        }
    }

    /// <summary>The text of a file, which somebody may be writing or replacing.</summary>
    public static string ReadText(string path)
    {
        using StreamReader text = new(
            new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
        return text.ReadToEnd();
    }
}
