using System.Globalization;

namespace Ccr.Artemis.Checkpoints.Processes;

/// <summary>What follows when a process of the group has crashed.</summary>
internal enum CrashResponse
{
    /// <summary>The group goes back to its checkpoint.</summary>
    GoBack,

    /// <summary>The same, and the door drops its connections, whose input may be the cause.</summary>
    DropInput,

    /// <summary>Going back does not help, so its parent handles the end.</summary>
    LeaveToParent,

    /// <summary>It counts as a crash of the whole program, and only an operator may give its state up.</summary>
    CountAsProgram,
}

/// <summary>The crash of one process.</summary>
/// <param name="Code">Its exit code, as a shell reports it.</param>
/// <param name="Response">What follows.</param>
/// <param name="Times">How often the process has crashed in a row.</param>
internal sealed record ProcessCrash(int Code, CrashResponse Response = CrashResponse.CountAsProgram, int Times = 1)
{
    /// <summary>A crash this soon after a restart repeats the one before.</summary>
    internal static readonly TimeSpan Soon = TimeSpan.FromSeconds(5);

    private const int KillsMax = 3; // the OOM killer may end the same process after each restart

    /// <summary>Counts a crash in the group's directory, where the next server finds it.</summary>
    /// <param name="folder">The group.</param>
    /// <param name="process">The process. A restart gives it the same ID.</param>
    /// <param name="code">Its exit code.</param>
    /// <param name="checkpoint">The last committed checkpoint.</param>
    /// <param name="isSoon">Whether the last restart was less than <see cref="Soon"/> ago.</param>
    internal static ProcessCrash Count(
        GroupFolder folder, ProcessTable.Entry process, int code, long checkpoint, bool isSoon)
    {
        bool isKill = CrashRule.IsKill(code);
        int id = isKill ? -process.InnerPid : process.InnerPid;
        int[] crashed = folder.CrashedProcesses?.Split(':') is not [var number, var ids] ? []
            : number == $"{checkpoint}" ? IdsOf(ids)
            : isSoon ? [.. IdsOf(ids).Where(one => one > 0).Distinct()]
            : [];
        int times = crashed.Count(id) + 1;
        folder.CrashedProcesses = $"{checkpoint}:{string.Join(',', crashed.Append(id))}";
        CrashResponse response = (process.Role, times - (isKill ? KillsMax : 1)) switch
        {
            (_, <= 0) => CrashResponse.GoBack,
            (not ProcessRole.Helper, 1) => CrashResponse.DropInput,
            (ProcessRole.Listener, _) => CrashResponse.CountAsProgram,
            _ => CrashResponse.LeaveToParent,
        };
        return new(code, response, times);
    }

    private static int[] IdsOf(string list) =>
        [.. list.Split(',').Select(id => int.Parse(id, CultureInfo.InvariantCulture))];
}
