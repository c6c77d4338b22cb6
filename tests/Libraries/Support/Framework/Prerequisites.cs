using System.Diagnostics;
using Ccr.Os;

namespace Ccr.TestSupport;

/// <summary>
/// What tests need of the machine: a program or file of eng/test-packages.txt, or one of the constants here.
/// </summary>
public static class Prerequisites
{
    /// <summary>The tests run as root.</summary>
    public const string Root = "root";

    /// <summary>This build can checkpoint programs, and this user may create the namespaces for it.</summary>
    public const string Checkpoints = "checkpoints";

    /// <summary>Ccr runs its code for Linux: the system is not macOS, and CCR_TEST_PORTABLE is not set.</summary>
    public const string Linux = "Linux";

    /// <summary>The same, or the system is Windows.</summary>
    public const string LinuxOrWindows = "LinuxOrWindows";

    private const string None = "-";

    private static readonly string[] Homebrew = ["/opt/homebrew", "/usr/local"];

    private static readonly Lazy<Dictionary<string, string[]>> s_packages = new(() => ReadTable("test-packages.txt"));
    private static readonly Lazy<Dictionary<string, string[]>> s_names = new(() => ReadTable("package-names.txt"));
    private static readonly Lazy<bool> s_hasNamespaces = new(CanCreateNamespaces);
    private static readonly Lazy<bool> s_hasNodeJs = new(HasNodeJs);
    private static readonly HashSet<string> s_reported = [];

    /// <summary>False on macOS, and under CCR_TEST_PORTABLE.</summary>
    public static bool IsLinux => Platform.IsLinux;

    /// <summary>Skips the running test unless the machine has all of these.</summary>
    /// <exception cref="MissingPrerequisiteException">One is missing.</exception>
    public static void Require(params string[] names)
    {
        foreach (string name in names)
        {
            switch (name)
            {
                case LinuxOrWindows when IsLinux || OperatingSystem.IsWindows():
                    break;
                case Linux or LinuxOrWindows or Root or Checkpoints when !IsLinux:
                    throw MissingPrerequisiteException.ForLinux();
                case Root when !Environment.IsPrivilegedProcess:
                    throw new MissingPrerequisiteException("root", "sudo ./ccr test");
                case Linux or Root:
                    break;
                case Checkpoints:
                    RequireCheckpoints();
                    break;
                default:
                    Find(name);
                    break;
            }
        }
    }

    /// <summary>The full path of a program or file. Skips the running test if the machine lacks it.</summary>
    /// <exception cref="MissingPrerequisiteException">It is missing.</exception>
    public static string Find(string name)
    {
        string package = s_packages.Value.GetValueOrDefault(name)?[1]
            ?? throw new ArgumentException($"Add {name} to eng/test-packages.txt.", nameof(name));
        if (Environment.GetEnvironmentVariable("CCR_TEST_NEEDS") is { Length: > 0 } needs)
        {
            lock (s_reported)
            {
                File.AppendAllLines(needs, s_reported.Add(name) ? [name] : []); // ./ccr test checks the table with it
            }
        }

        if (name is "node" or "npm")
        {
            return (s_hasNodeJs.Value ? Search(name) : null)
                ?? throw new MissingPrerequisiteException("Node.js 26", "install it, or micromamba for ./ccr");
        }

        if (package.StartsWith("conda:", StringComparison.Ordinal))
        {
            return FindInConda(name);
        }

        string[] names = s_names.Value.GetValueOrDefault(package) ?? [package, None, None];
        return !IsLinux && names[2] == None ? throw MissingPrerequisiteException.ForLinux(name)
            : Search(name) ?? throw new MissingPrerequisiteException(name, InstallCommand(names));
    }

    private static string? Search(string name) =>
        SearchPath().Select(directory => Path.Combine(directory, name)).FirstOrDefault(File.Exists);

    /// <param name="names">A row of eng/package-names.txt.</param>
    private static string InstallCommand(string[] names) =>
        OperatingSystem.IsMacOS() ? $"brew install {names[2]}"
        : File.Exists("/usr/bin/apt-get") ? $"sudo apt-get install {names[0]}"
        : File.Exists("/usr/bin/dnf") && names[1] != None ? $"sudo dnf install {names[1]}"
        : $"install it (Debian has it in the package {names[0]})";

    /// <summary>The link is resolved, because the servers' user may have no access to the checkout.</summary>
    private static string FindInConda(string name)
    {
        string[] parts = name.Split('/', 2);
        DirectoryInfo package = new(Path.Combine(ThisBuild.Artifacts, "conda", parts[0]));
        string path = Path.Combine(package.LinkTarget ?? package.FullName, parts[^1]);
        return File.Exists(path)
            ? path
            : throw new MissingPrerequisiteException(name, "install micromamba, then eng/packages.sh conda-servers");
    }

    /// <summary>The same order as in eng/packages.sh. Distributions keep servers outside a user's PATH.</summary>
    private static IEnumerable<string> SearchPath() =>
    [
        .. (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator),
        "/usr/sbin", "/sbin", "/usr/libexec",
        .. NewestFirst("/usr/lib/postgresql", "*"), .. NewestFirst("/usr", "pgsql-*"),
        .. Homebrew.SelectMany(prefix => NewestFirst($"{prefix}/opt", "postgresql@*").Prepend($"{prefix}/bin")),
    ];

    private static IEnumerable<string> NewestFirst(string parent, string pattern) => Directory.Exists(parent)
        ? Directory.GetDirectories(parent, pattern).OrderByDescending(d => d.Split('.')[0].Length)
            .ThenByDescending(d => d, StringComparer.Ordinal).Select(d => Path.Combine(d, "bin"))
        : [];

    private static void RequireCheckpoints()
    {
        if (!File.Exists(ThisBuild.OutputOf("Ccr.Artemis", "jacket/jacket-run")))
        {
            throw new MissingPrerequisiteException(
                "a build on Linux x86-64 with a C compiler", "sudo apt-get install gcc make libc6-dev && dotnet build");
        }

        if (!s_hasNamespaces.Value)
        {
            throw new MissingPrerequisiteException("permission to create user namespaces", "sudo ./ccr test");
        }
    }

    /// <summary>The same check as in eng/packages.sh. ./ccr puts conda-forge's Node.js on the PATH.</summary>
    private static bool HasNodeJs() => Search("node") is { } node
        && Process.RunAndCaptureText(node, ["-p", "parseInt(process.versions.node) >= 26"])
            .StandardOutput.Trim() == "true";

    private static bool CanCreateNamespaces()
    {
        using Process unshare = Process.Start(
            new ProcessStartInfo("unshare", "--user --map-root-user --pid --fork --mount-proc true")
            {
                RedirectStandardError = true,
            })!;
        unshare.WaitForExit();
        return unshare.ExitCode == 0;
    }

    /// <summary>The rows by their first word.</summary>
    private static Dictionary<string, string[]> ReadTable(string name)
    {
        using StreamReader table = new(typeof(Prerequisites).Assembly.GetManifestResourceStream(name)!);
        return table.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line[0] != '#')
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).DistinctBy(row => row[0])
            .ToDictionary(row => row[0]);
    }
}
