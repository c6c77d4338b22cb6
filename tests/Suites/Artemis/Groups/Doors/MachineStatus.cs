using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

internal static class MachineStatus
{
    /// <summary>The kinds of the problems in the last status. Its process IDs mean nothing out here.</summary>
    internal static IEnumerable<string> Problems(this WorldMachine machine) => File.Exists(machine.Group.StatusFile)
        ? GroupStatus.Parse(File.ReadAllBytes(machine.Group.StatusFile))?.Problems.Select(one => one.Kind) ?? []
        : [];
}
