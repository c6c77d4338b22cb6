using Ccr.Artemis;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// The terminal belongs to the program: what the server has to say goes into a file of the group. Only why the program
/// is not safe is said at once, each reason once, for nobody would look there.
/// </summary>
internal sealed class ArtemisServerLines(GroupFolder folder, Terminal terminal)
{
    private const int ReasonsMost = 3;

    private readonly Lock _lock = new();
    private readonly HashSet<string> _reasons = [];

    public void Take(string line)
    {
        lock (_lock)
        {
            File.AppendAllText(
                Path.Combine(folder.Root, "server.log"), $"{DateTimeOffset.UtcNow:yyyy-MM-dd HH:mm:ss.fff} {line}\n");
            if (CheckpointServer.IsUrgent(line) && _reasons.Count < ReasonsMost && _reasons.Add(line))
            {
                terminal.Error.WriteLine($"ccrctl: {line}");
            }
        }
    }
}
