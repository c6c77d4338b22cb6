using System.Text;

namespace Ccr.Os;

/// <summary>The characters of a program's standard streams.</summary>
internal static class ConsoleText
{
    /// <summary>
    /// To be called before they are used. On Windows a console then shows every character, and keeps its code page for
    /// the next program; pipes and files carry UTF-8, as on Linux.
    /// </summary>
    internal static void UseUnicode()
    {
        if (!Platform.IsWindows)
        {
            return;
        }

        Console.OutputEncoding = Encoding.Unicode; // the one encoding that needs no code page
        if (Console.IsOutputRedirected)
        {
            Console.SetOut(new StreamWriter(Console.OpenStandardOutput()) { AutoFlush = true });
        }

        if (Console.IsErrorRedirected)
        {
            Console.SetError(new StreamWriter(Console.OpenStandardError()) { AutoFlush = true });
        }

        Console.InputEncoding = Encoding.Unicode;
        if (Console.IsInputRedirected)
        {
            Console.SetIn(new StreamReader(Console.OpenStandardInput()));
        }
    }
}
