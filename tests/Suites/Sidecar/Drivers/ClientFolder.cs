using System.Security.Cryptography;
using Ccr.Databases.Testing;
using Ccr.Sidecar.Tests.Support;

namespace Ccr.Sidecar.Tests;

/// <summary>A temporary copy of samples/languages and of the test programs, which import the recipes.</summary>
public sealed class ClientFolder : IDisposable
{
    /// <summary>Only the system's interpreter finds the modules of Debian's packages.</summary>
    public const string Python = "/usr/bin/python3";

    public const string Psycopg = "/usr/lib/python3/dist-packages/psycopg/__init__.py";
    public const string Psycopg2 = "/usr/lib/python3/dist-packages/psycopg2/__init__.py";
    public const string Asyncpg = "/usr/lib/python3/dist-packages/asyncpg/__init__.py";
    public const string SqlAlchemy = "/usr/lib/python3/dist-packages/sqlalchemy/__init__.py";
    public const string Django = "/usr/lib/python3/dist-packages/django/__init__.py";
    public const string Requests = "/usr/lib/python3/dist-packages/requests/__init__.py";

    /// <summary>What builds and installs the wheel.</summary>
    public const string Wheel = "/usr/lib/python3/dist-packages/setuptools/__init__.py "
        + "/usr/lib/python3/dist-packages/wheel/__init__.py /usr/lib/python3/dist-packages/pip/__init__.py";

    /// <summary>conda-forge's Python with current releases of Django, FastAPI, SQLAlchemy and the drivers.</summary>
    public const string CurrentPython = "django-6/bin/python";

    private static readonly string[] Sources = ["samples/languages", "tests/Suites/Sidecar/Drivers/programs"];
    private static readonly string[] Installed = ["node_modules", "generated"];
    private static readonly Lazy<Task<DirectoryInfo>> s_wheel = new(InstallWheelOnceAsync);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-clients-");

    public ClientFolder()
        : this(Sources)
    {
    }

    public ClientFolder(params string[] sources) => Array.ForEach(
        sources, source => Copy(new DirectoryInfo(Path.Combine(ThisBuild.RepositoryRoot, source)), _folder));

    public string PathOf(string name) => Path.Combine(_folder.FullName, name);

    /// <summary>A command in this folder. Its PATH begins with the programs of the PostgreSQL under test.</summary>
    public TestCommand Command(params string[] words) => new(words)
    {
        Directory = _folder.FullName,
        Limit = TimeSpan.FromMinutes(2),
        Environment = { ["PATH"] = $"{PostgreSqlPrograms.Directory}:{Environment.GetEnvironmentVariable("PATH")}" },
    };

    /// <summary>A command that finds this sidecar as the recipes do.</summary>
    public TestCommand Command(SidecarProcess sidecar, params string[] words)
    {
        TestCommand command = Command(words);
        command.Environment["CCR_SOCKET"] = sidecar.Socket;
        command.Environment["CCR_CALLS"] = $"http://127.0.0.1:{sidecar.CallsPort}";
        command.Environment["PGPORT"] = $"{sidecar.PostgreSqlPort}";
        return command;
    }

    /// <summary>Gives a subfolder the packages of its package.json. They are installed once, in artifacts.</summary>
    public async Task InstallNpmPackagesAsync(string subfolder = "")
    {
        string manifest = PathOf(Path.Combine(subfolder, "package.json"));
        string version = Convert.ToHexStringLower(SHA256.HashData(await File.ReadAllBytesAsync(manifest)), 0, 8);
        string kept = Path.Combine(ThisBuild.Artifacts, "npm", version);
        if (!Directory.Exists(kept))
        {
            string made = Directory.CreateDirectory($"{kept}-{Path.GetRandomFileName()}").FullName;
            File.Copy(manifest, Path.Combine(made, "package.json"));
            TestCommand install =
                new("npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline");
            await (install with { Directory = made, Limit = TimeSpan.FromMinutes(6) }).RunAsync();
            try
            {
                Directory.Move(made, kept);
            }
            catch (IOException) when (Directory.Exists(kept))
            {
                Directory.Delete(made, recursive: true); // another test was first
            }
        }

        Directory.CreateSymbolicLink(
            PathOf(Path.Combine(subfolder, "node_modules")), Path.Combine(kept, "node_modules"));
    }

    /// <summary>Gives this folder's programs the package ccr. pip installs it once in a run.</summary>
    public async Task InstallWheelAsync() => Copy(await s_wheel.Value, _folder);

    public void Dispose() => _folder.Delete(recursive: true);

    private static async Task<DirectoryInfo> InstallWheelOnceAsync()
    {
        string wheel = await LanguagePackage.BuildAsync("wheel");
        DirectoryInfo target = Directory.CreateTempSubdirectory("ccr-pip-");
        AppDomain.CurrentDomain.ProcessExit += (_, _) => target.Delete(recursive: true);
        TestCommand install = new(Python, "-m", "pip", "install", "--no-index", "--target", target.FullName, wheel);
        await (install with { Limit = TimeSpan.FromMinutes(2) }).RunAsync();
        return target;
    }

    private static void Copy(DirectoryInfo from, DirectoryInfo to)
    {
        Array.ForEach(from.GetFiles(), file => file.CopyTo(Path.Combine(to.FullName, file.Name)));
        foreach (DirectoryInfo inner in from.GetDirectories().Where(inner => !Installed.Contains(inner.Name)))
        {
            Copy(inner, to.CreateSubdirectory(inner.Name));
        }
    }
}
