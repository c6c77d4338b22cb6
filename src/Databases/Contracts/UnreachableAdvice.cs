using Ccr.Protocol;

namespace Ccr.Resources.Databases;

/// <summary>What to do about a database that cannot be reached. The step that can lose data comes last.</summary>
internal static class UnreachableAdvice
{
    public static string NoAnswer(string name, string why) => $"The database {name} does not answer: {why}";

    public static string For(string name) =>
        $"Check that {name} is running and that the manager can log in; recovery then continues by itself. Only if "
        + $"its data is lost for good: ccrctl databases remove {ShellWord.Quoted(name)} --gone";
}
