using System.Diagnostics;
using System.Globalization;

namespace Ccr.Demo;

/// <summary>
/// A switch that machines and customers are plugged into. It is a network namespace inside a user namespace: it needs
/// no root, and touches nothing of this machine's network. Root hands it to the user nobody.
/// </summary>
internal sealed class World : IDisposable
{
    /// <summary>Of all addresses here: a network that is kept for examples (RFC 5737).</summary>
    internal const string Network = "192.0.2";

    private readonly string[] _user;
    private readonly Shell _shell;

    private World(string folder, string[] user)
    {
        (Folder, _user) = (folder, user);
        _shell = new Shell([.. user, "unshare", "--map-root-user", "--net"], Path.Combine(folder, "switch.log"));
    }

    internal string Folder { get; }

    /// <summary>Words before a command that is to run at the switch.</summary>
    internal string[] Entry =>
    [
        .. _user, "nsenter", "--user", "--net", "--preserve-credentials", "--target",
        _shell.Id.ToString(CultureInfo.InvariantCulture),
    ];

    /// <param name="folder">An empty one, on a disk.</param>
    /// <exception cref="DemoFailedException">This machine does not allow it.</exception>
    internal static async Task<World> StartAsync(string folder)
    {
        World world = new(folder, await UserForAsync(folder).ConfigureAwait(false));
        try
        {
            // Without a hardware address of its own it would take another one whenever a machine comes or goes.
            await world.RunAsync(
                "ip link set lo up && ip link add switch up address 02:00:00:00:00:01 type bridge "
                + $"&& ip address add {Network}.1/24 dev switch").ConfigureAwait(false);
            return world;
        }
        catch
        {
            world.Dispose();
            throw;
        }
    }

    internal Task RunAsync(string command) => _shell.RunAsync(command);

    public void Dispose() => _shell.Dispose();

    /// <summary>Nobody, if that user can read the programs; else whoever runs this, without his rights.</summary>
    private static async Task<string[]> UserForAsync(string folder)
    {
        string[] nobody = ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"];
        if (!Environment.IsPrivilegedProcess)
        {
            return [];
        }

        string sees = string.Join(" && ", new[] { folder, AppContext.BaseDirectory, Environment.ProcessPath! }
            .Select(path => Shell.Line("test", "-r", path)));
        string hands = Shell.Line("chown", "65534:65534", folder);
        using Process trial = Shell.Start(["sh", "-c", $"{Shell.Line([.. nobody, "sh", "-c", sees])} && {hands}"]);
        await trial.WaitForExitAsync().ConfigureAwait(false);
        return trial.ExitCode == 0 ? nobody : [];
    }
}
