using System.Text.RegularExpressions;
using Ccr.Common.OperatingSystem;

namespace Ccr.Transport;

/// <summary>The folders and small files of a node, the same on every system. For Ccr's own libraries.</summary>
internal static partial class NodeFiles
{
    private const int BytesMax = 16 << 20;

    /// <summary>
    /// The whole path of what a user typed. The shells of Windows leave "~" or "%NAME%" to the program, and turn the
    /// end of "C:\my data\" into a quotation mark. Elsewhere "~/" and "$NAME" at the start are expanded, since no
    /// shell sees a settings file. A literal path that exists keeps its meaning: it may hold a log.
    /// </summary>
    public static string WholePath(string typed)
    {
        ArgumentNullException.ThrowIfNull(typed);
        string path = !Platform.IsWindows ? Expanded(typed) : Environment.ExpandEnvironmentVariables(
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
        else if (Platform.IsWindows)
        {
            AccessLists.CloseUnused(path);
        }
    }

    /// <summary>Puts a file in the place of another one, which somebody may be reading.</summary>
    public static void Replace(string fresh, string path)
    {
        if (Platform.IsWindows)
        {
            Disk.Rename(fresh, path);
        }
        else
        {
            File.Move(fresh, path, overwrite: true);
        }
    }

    /// <summary>The text of a file of settings, certificates or keys.</summary>
    /// <exception cref="IOException">It cannot be read, is not text, or has more than 16 MiB.</exception>
    public static string ReadText(string path)
    {
        try
        {
            return StrictText.DecodeWithoutNul(ReadBytes(path), $"'{path}'");
        }
        catch (InvalidDataException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>The content of a file, which somebody may be writing or replacing.</summary>
    /// <exception cref="IOException">It cannot be read, or has more than 16 MiB.</exception>
    public static byte[] ReadBytes(string path)
    {
        using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        using MemoryStream all = new();
        byte[] part = new byte[4096];
        while (file.Read(part) is > 0 and int count)
        {
            all.Write(part, 0, count);
            if (all.Length > BytesMax)
            {
                throw new IOException($"'{path}' has more than {BytesMax >> 20} MiB, which is the limit.");
            }
        }

        return all.ToArray();
    }

    /// <summary>A full path is never changed, so that expanding twice is the same as expanding once.</summary>
    private static string Expanded(string typed)
    {
        if (typed is not ("~" or ['~', '/', ..] or ['$', ..]) || Path.Exists(typed))
        {
            return typed;
        }

        string path = typed[0] == '~' ? "${HOME}" + typed[1..] : typed;
        return Variable().Matches(path).All(name => ValueOf(name).Length > 0)
            ? Variable().Replace(path, ValueOf)
            : typed;
    }

    private static string ValueOf(Match variable) => variable.Groups["name"].Value switch
    {
        "HOME" => Environment.GetFolderPath(
            Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify),
        string name => Environment.GetEnvironmentVariable(name) ?? "",
    };

    [GeneratedRegex(@"\$(?:(?<name>[A-Za-z_]\w*)|\{(?<name>[A-Za-z_]\w*)\})")]
    private static partial Regex Variable();
}
