using System.Runtime.Versioning;
using Ccr.Client;

namespace Ccr.Ccrctl.SystemServices;

/// <summary>The three units of deploy/, under the user ccr.</summary>
/// <param name="root">The folder that holds the system: "/", or an image's.</param>
/// <param name="tool">Runs systemctl and its like.</param>
[SupportedOSPlatform("linux")]
internal sealed class SystemdServices(string root, SystemTool tool) : INodeServices
{
    private const string User = "ccr", Home = "/var/lib/ccr", UsualPrograms = "/usr/lib/ccr";
    private const string OwnUnits = "/etc/systemd/system";
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private static readonly string[] Programs = ["ccr-manager", "ccr-location", "ccr-files"];
    private static readonly string[] Units = [.. Programs.Select(program => program + ".service")];
    private static readonly string[] PackagedUnits = ["/usr/lib/systemd/system", "/lib/systemd/system"];
    private static readonly string[] Hidden = ["/home", "/root", "/run/user", "/tmp", "/var/tmp"];

    public string SettingsFile => At("/etc/ccr/node.json");

    public string Messages => "journalctl -u 'ccr-*'";

    private bool IsRunning => Directory.Exists(At("/run/systemd/system")); // sd_booted(3)

    private string[] Systemctl => root == "/" ? ["systemctl"] : ["systemctl", "--root=" + root];

    public string DataOf(string node) => $"{Home}/{node}";

    public async Task InstallAsync(NodeSettings settings, string programs, CancellationToken cancellation)
    {
        Check(settings, programs);
        await tool.RunAsync(["systemctl", "--version"], cancellation); // before anything is changed
        (string user, string group) = await AccountAsync(cancellation);
        await tool.RunAsync(
            ["install", "-d", "-m", "755", Path.GetDirectoryName(SettingsFile)!, At(OwnUnits)], cancellation);
        string fresh = SettingsFile + ".new";
        FileStreamOptions closed = new() { Mode = FileMode.Create, Access = FileAccess.Write };
        closed.UnixCreateMode = Private; // it may hold passwords of databases
        await using (StreamWriter file = new(fresh, closed))
        {
            await file.WriteAsync(settings.Text);
        }

        await tool.RunAsync(["chown", $"{user}:{group}", fresh], cancellation);
        File.Move(fresh, SettingsFile, overwrite: true);

        // systemd starts no unit that names a missing directory. The state directory marks the data as a node's.
        string[] needed = [settings.Data, new NodeLayout(settings.Data).FilesStateDirectory, .. settings.OtherFolders];
        foreach (string missing in needed.Select(At).Where(path => !Directory.Exists(path)))
        {
            await tool.RunAsync(["install", "-d", "-m", "700", "-o", user, "-g", group, missing], cancellation);
        }

        await tool.RunAsync(["chown", "-R", $"{user}:{group}", At(settings.Data) + "/."], cancellation);
        Array.ForEach(Programs, program => WriteUnit(program, programs, settings));
        await tool.RunAsync([.. Systemctl, "enable", .. Units], cancellation);
    }

    public async Task StartAsync(CancellationToken cancellation)
    {
        await tool.RunAsync([.. Systemctl, "daemon-reload"], cancellation);
        await tool.RunAsync([.. Systemctl, "restart", .. Units], cancellation);
    }

    public async Task RemoveAsync(CancellationToken cancellation)
    {
        // One by one, the manager first: it lets open actions end while its Servers still answer.
        foreach (string unit in Units.Where(IsInstalled))
        {
            await WhileRunningAsync(["stop", unit], cancellation);
            await tool.RunAsync([.. Systemctl, "disable", unit], cancellation);
            File.Delete(At($"{OwnUnits}/{unit}"));
        }

        await WhileRunningAsync(["daemon-reload"], cancellation);
    }

    public async Task<IReadOnlyList<ServiceState>> StatesAsync(CancellationToken cancellation)
    {
        List<ServiceState> states = [];
        foreach (string unit in Units.Where(IsInstalled))
        {
            string? word = IsRunning ? (await AskAsync("is-active")).Said : null;
            string state = word switch
            {
                "active" => ServiceState.Running,
                null or "inactive" or "failed" => ServiceState.Stopped,
                _ => word,
            };
            states.Add(new(Path.GetFileNameWithoutExtension(unit), state, (await AskAsync("is-enabled")).Code == 0));

            Task<(int Code, string Said)> AskAsync(string what) =>
                tool.AskAsync([.. Systemctl, what, unit], cancellation);
        }

        return states;
    }

    private static bool IsIn(string path, string folder) =>
        (path + "/").StartsWith(folder + "/", StringComparison.Ordinal);

    /// <summary>A path as one word of a unit (systemd.syntax(7)).</summary>
    private static string Word(string path)
    {
        string word = path.Replace("%", "%%", StringComparison.Ordinal);
        return word.Contains(' ', StringComparison.Ordinal) ? $"\"{word}\"" : word;
    }

    private void Check(NodeSettings settings, string programs)
    {
        foreach (string path in (string[])[programs, settings.Data, .. settings.OtherFolders])
        {
            if (Array.Find(Hidden, folder => IsIn(path, folder)) is { } hidden)
            {
                throw new IOException(
                    $"The services cannot access '{path}', nor anything else in {hidden}: put the programs in "
                    + $"{UsualPrograms} (--programs names their directory) and the data in {Home}.");
            }

            if (path.Any(c => c is '"' or '\'' or '\\' || char.IsControl(c)))
            {
                throw new IOException($"systemd cannot use '{path}': name a directory without quotes and backslashes.");
            }
        }

        if (Array.Find(Programs, program => !File.Exists(At($"{programs}/{program}"))) is { } missing)
        {
            throw new IOException($"There is no {missing} in '{programs}': name its directory with --programs.");
        }

        NodeSettings.RefuseForeign(At(settings.Data));
    }

    /// <summary>Makes the user where there is none; an image's is known here by its numbers alone.</summary>
    private async Task<(string User, string Group)> AccountAsync(CancellationToken cancellation)
    {
        await tool.RunAsync(
            ["systemd-sysusers", .. Systemctl[1..], "--inline", $"u {User} - Ccr {Home}"], cancellation);
        string[]? entry = File.ReadLines(At("/etc/passwd")).Select(line => line.Split(':'))
            .FirstOrDefault(fields => fields[0] == User);
        return entry is null ? (User, User) : (entry[2], entry[3]);
    }

    private void WriteUnit(string program, string programs, NodeSettings settings)
    {
        string unit = program + ".service";
        using StreamReader usual = new(typeof(SystemdServices).Assembly.GetManifestResourceStream(unit)!);
        // The manager starts, and recovers, also while a directory of the file Server is missing.
        IEnumerable<string> own = program == "ccr-files" ? settings.OtherFolders : [];
        string[] outside = [.. own.Prepend(settings.Data).Where(path => !IsIn(path, Home))];
        string text = usual.ReadToEnd()
            .Replace($"{UsualPrograms}/{program}", Word($"{programs}/{program}"), StringComparison.Ordinal)
            .Replace("\n[Service]", Lines("RequiresMountsFor") + "\n[Service]", StringComparison.Ordinal)
            .Replace("\n[Install]", Lines("ReadWritePaths") + "\n[Install]", StringComparison.Ordinal);

        // A copy of a package's unit would hide the next version of it.
        File.Delete(At($"{OwnUnits}/{unit}"));
        if (Packaged(unit) is not { } packaged || File.ReadAllText(packaged) != text)
        {
            File.WriteAllText(At($"{OwnUnits}/{unit}"), text);
        }

        string Lines(string setting) => string.Concat(outside.Select(path => $"{setting}={Word(path)}\n"));
    }

    private Task WhileRunningAsync(string[] words, CancellationToken cancellation) =>
        IsRunning ? tool.RunAsync([.. Systemctl, .. words], cancellation) : Task.CompletedTask;

    private bool IsInstalled(string unit) => File.Exists(At($"{OwnUnits}/{unit}")) || Packaged(unit) is not null;

    private string? Packaged(string unit) =>
        PackagedUnits.Select(folder => At($"{folder}/{unit}")).FirstOrDefault(File.Exists);

    private string At(string path) => Path.Combine(root, path.TrimStart('/'));
}
