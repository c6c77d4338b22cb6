using System.Diagnostics;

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

    private static readonly Lazy<Dictionary<string, string>> s_packages = new(ReadPackages);
    private static readonly Lazy<bool> s_hasNamespaces = new(CanCreateNamespaces);
    private static readonly HashSet<string> s_reported = [];

    /// <summary>Skips the running test unless the machine has all of these.</summary>
    /// <exception cref="MissingPrerequisiteException">One is missing.</exception>
    public static void Require(params string[] names)
    {
        foreach (string name in names)
        {
            switch (name)
            {
                case Root when !Environment.IsPrivilegedProcess:
                    throw new MissingPrerequisiteException("root", "sudo ./ccr test");
                case Root:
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
        string package = s_packages.Value.GetValueOrDefault(name)
            ?? throw new ArgumentException($"Add {name} to eng/test-packages.txt.", nameof(name));
        if (Environment.GetEnvironmentVariable("CCR_TEST_NEEDS") is { Length: > 0 } needs)
        {
            lock (s_reported)
            {
                File.AppendAllLines(needs, s_reported.Add(name) ? [name] : []); // ./ccr test checks the table with it
            }
        }

        if (package.StartsWith("conda:", StringComparison.Ordinal))
        {
            return FindInConda(name);
        }

        return SearchPath().Select(directory => Path.Combine(directory, name)).FirstOrDefault(File.Exists)
            ?? throw new MissingPrerequisiteException(name, $"sudo apt-get install {package}");
    }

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
        "/usr/sbin", "/sbin",
        .. NewestFirst("/usr/lib/postgresql", "*"), .. NewestFirst("/usr", "pgsql-*"),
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

    private static Dictionary<string, string> ReadPackages()
    {
        using StreamReader table = new(typeof(Prerequisites).Assembly.GetManifestResourceStream("test-packages.txt")!);
        return table.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => line[0] != '#').Select(line => line.Split(' ')).DistinctBy(row => row[0])
            .ToDictionary(row => row[0], row => row[1]);
    }
}
