using System.Globalization;
using System.Text;

namespace Ccr.Artemis;

/// <summary>A durable file of one line: the format's version, a space, and a value.</summary>
internal static class ValueFile
{
    /// <summary>Null if the file does not exist.</summary>
    /// <exception cref="IOException">It cannot be read, or has another format.</exception>
    internal static string? Read(string path)
    {
        try
        {
            return !File.Exists(path) ? null
                : File.ReadAllText(path).Trim().Split(' ') is ["v1", var value] ? value
                : throw new IOException($"'{path}' is damaged, or was written by a later release of Ccr.");
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    /// <summary>0 if the file does not exist.</summary>
    internal static long ReadNumber(string path) =>
        long.TryParse(Read(path), CultureInfo.InvariantCulture, out long number) ? number : 0;

    /// <summary>Null deletes the file.</summary>
    internal static void Write(string path, string? value)
    {
        if (value is null)
        {
            DurableFile.Delete(path);
        }
        else
        {
            DurableFile.Replace(path, Encoding.ASCII.GetBytes($"v1 {value}\n"));
        }
    }
}
