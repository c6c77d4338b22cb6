namespace Ccr.Windows.Support;

/// <summary>A new Windows 10 in a scratch folder, with the published programs.</summary>
[CollectionDefinition(nameof(Wine))]
public sealed class Wine : IAsyncLifetime, ICollectionFixture<Wine>
{
    /// <summary>The exit code of a process that was killed from within Windows.</summary>
    public const int Killed = 255;

    /// <summary>A drive that can be written, and says that it is a CD.</summary>
    public const string Disc = @"Y:\";

    private const string Loader = "/usr/lib/wine/wine64", Server = "/usr/lib/wine/wineserver";

    // Wine 8 does not get along with the runtime's double mapping of compiled code.
    private const string Mapping = "DOTNET_EnableWriteXorExecute";

    private readonly string _prefix = Directory.CreateTempSubdirectory("ccr-wine-").FullName;

    /// <summary>The first process: services live as long as it does, and wine prints the event log there.</summary>
    public Running Machine { get; private set; } = null!;

    public async ValueTask InitializeAsync() => await Task.WhenAll(Published.MakeAsync(), InstallAsync());

    public async ValueTask DisposeAsync()
    {
        await SwitchOffAsync();
        Directory.Delete(_prefix, recursive: true);
    }

    /// <summary>Ends every process at once, and starts Windows again.</summary>
    public async Task ResetAsync()
    {
        await SwitchOffAsync();
        await SwitchOnAsync();
    }

    /// <summary>Where Linux finds a file of drive C.</summary>
    public string OnLinux(string path) => $"{_prefix}/drive_c/{path[@"C:\".Length..].Replace('\\', '/')}";

    /// <summary>Where Windows finds a file of Linux.</summary>
    public static string OnWindows(string path) => "Z:" + path.Replace('/', '\\');

    /// <summary>A published program by its name; any other is one of Windows.</summary>
    public static string PathOf(string program) => new[] { Published.Node, Published.App }
        .Select(folder => $"{folder}/{program}.exe").Where(File.Exists).Select(OnWindows).FirstOrDefault(program);

    public Running Start(string[] command, params (string Name, string? Value)[] variables) =>
        StartOnLinux([Loader, PathOf(command[0]), .. command[1..]], variables);

    public Task<string> RunAsync(params string[] command) => RunAsync(0, command);

    public async Task<string> RunAsync(int code, params string[] command)
    {
        using Running program = Start(command);
        return await program.EndsAsync(code);
    }

    /// <summary>Runs ccrctl in a console; what a terminal is sent.</summary>
    public async Task<string> AtTerminalAsync(string arguments)
    {
        using Running terminal = StartOnLinux(
            ["script", "-qec", $"stty cols 160 rows 100; {Loader} '{PathOf("ccrctl")}' {arguments}", "/dev/null"]);
        return await terminal.EndsAsync();
    }

    private async Task InstallAsync()
    {
        await SwitchOnAsync();
        await RunAsync("winecfg", "-v", "win10");

        // A service does not inherit the tests' variables, and Wine shows it the marker of a container around them.
        foreach ((string name, string value) in new[] { (Mapping, "0"), ("DOTNET_RUNNING_IN_CONTAINER", "false") })
        {
            await RunAsync(
                "reg", "add", @"HKLM\System\CurrentControlSet\Control\Session Manager\Environment", "/v", name, "/d",
                value, "/f");
        }

        Directory.CreateSymbolicLink($"{_prefix}/dosdevices/y:", Directory.CreateDirectory($"{_prefix}/y").FullName);
        await RunAsync("reg", "add", @"HKLM\Software\Wine\Drives", "/v", "y:", "/d", "cdrom", "/f");
        await ResetAsync();
    }

    private Task<string> SwitchOnAsync()
    {
        Machine = Start(["cmd", "/k", "echo switched on"], ("WINEDEBUG", "-all,+eventlog"));
        return Machine.SaysAsync("switched on");
    }

    /// <summary>The server of this scratch folder ends the processes that it serves, and no others.</summary>
    private async Task SwitchOffAsync()
    {
        using Running server = StartOnLinux(["sh", "-c", $"{Server} -k; {Server} -w"]);
        await server.EndsAsync();
        Machine.Dispose();
    }

    private Running StartOnLinux(string[] command, params (string Name, string? Value)[] variables)
    {
        // Debian's wine has no preloader. A randomly placed heap can cover a page that Windows needs at a fixed
        // address, and then the process does not start.
        TestCommand start = new(["setarch", "--addr-no-randomize", .. command])
        {
            Directory = _prefix,
            Environment =
            {
                ["WINEPREFIX"] = _prefix,
                ["HOME"] = _prefix,
                ["WINEDEBUG"] = "-all",
                ["WINEDLLOVERRIDES"] = "winedbg.exe=d;winemenubuilder.exe=d", // else a crash ends with code 0
                ["DISPLAY"] = null,
                ["LC_ALL"] = "C.UTF-8",
                ["DOTNET_TC_CallCountThreshold"] = "4000", // they end before optimising would pay
                [Mapping] = "0",
            },
        };
        Array.ForEach(variables, variable => start.Environment[variable.Name] = variable.Value);
        return new Running(start);
    }
}
