namespace Ccr.Services.Tests;

/// <summary>A folder with some of this checkout's shell programs, and stands-in for those they call.</summary>
internal sealed class Checkout : IDisposable
{
    private static readonly string Source = ThisBuild.RepositoryRoot;

    private readonly string _root = Directory.CreateTempSubdirectory("ccr-door-").FullName;

    public Checkout(params string[] files)
    {
        foreach (string file in files)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(PathOf(file))!);
            File.Copy(Path.Combine(Source, file), PathOf(file));
        }
    }

    public string PathOf(string file) => Path.Combine(_root, file);

    public void Write(string file, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(PathOf(file))!);
        File.WriteAllText(PathOf(file), text.ReplaceLineEndings("\n"));
    }

    /// <summary>A program that is found before the system's own of that name. ($ROOT is this folder.)</summary>
    public void Stand(string name, string script)
    {
        Write("stands/" + name, "#!/bin/sh\n" + script);
        new TestCommand("chmod", "+x", PathOf("stands/" + name)).Run();
    }

    public TestProcess Start(string program, params string[] args) => new TestCommand([PathOf(program), .. args])
    {
        Directory = _root,
        Pipes = Pipes.All, // never the terminal of the test run
        Environment =
        {
            ["PATH"] = $"{PathOf("stands")}:/usr/sbin:/usr/bin:/sbin:/bin",
            ["ROOT"] = _root,
            ["CCR_ARTIFACTS"] = null,
        },
    }.Start();

    public void Dispose() => Directory.Delete(_root, recursive: true);
}
