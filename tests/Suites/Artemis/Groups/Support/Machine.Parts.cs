using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Support;

/// <summary>A node with a part of a group, or its home.</summary>
internal sealed partial class Machine
{
    /// <summary>The checkpoint that a restart would take; 0: none.</summary>
    internal long Newest =>
        Group.Exists ? GroupReport.Read(Group).Checkpoints.LastOrDefault(c => c.IsNext)?.Number ?? 0 : 0;

    internal bool Serves => _serving is { HasExited: false };

    /// <summary>Starts a command of ccrctl artemis that serves the group.</summary>
    internal void Begin(string verb, params string[] words) => Serve(verb, words);

    /// <summary>As a service manager does, or a user's "kill".</summary>
    internal void AskToEnd() => _ = Signals.Send(_serving!.Id, Signals.Terminate);

    /// <summary>Runs any other one to its end.</summary>
    internal async Task<(int Code, string Said)> AskAsync(string verb, params string[] words)
    {
        File.Delete(In("asked"));
        int before = TextOf("errors.txt").Length;
        using TestProcess asked = Start("asked", ["artemis", verb, "--data", Node.Root, "--dir", In("a"), .. words]);
        await asked.ExitCodeAsync(EndPatience);
        return (asked.ExitCode, TextOf("asked") + TextOf("errors.txt")[before..]);
    }

    internal void KillProgram() => _ = Signals.Send(Group.Member!.Value, Signals.Kill);

    /// <summary>kill -9 of ccrctl; its program lives on.</summary>
    internal Task KillServerAsync()
    {
        _serving!.Kill();
        return _serving.ExitCodeAsync(EndPatience);
    }

    /// <summary>kill -9 of everything, and the node's services start again on its disk.</summary>
    internal async Task RebootAsync(Machine peer)
    {
        _services.ForEach(service => service.Kill());
        await KillServerAsync();
        KillProgram();
        await Until.TrueAsync(() => Group.Member is null, "the killed program is gone");
        await StartAgainAsync(peer);
    }

    private async Task StartAgainAsync(Machine? peer)
    {
        _services.ForEach(service => service.Dispose());
        _services.Clear();
        File.Delete(Node.ManagerAddressFile);
        File.Delete(Node.LocationAddressFile);
        await StartAsync(peer);
    }
}
