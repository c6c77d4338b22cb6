using System.Diagnostics;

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
        using Process executable = Process.Start("chmod", ["+x", PathOf("stands/" + name)]);
        executable.WaitForExit();
    }

    public Process Start(string program, params string[] args)
    {
        ProcessStartInfo start = new(PathOf(program), args)
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
            WorkingDirectory = _root,
        };
        start.Environment["PATH"] = $"{PathOf("stands")}:/usr/sbin:/usr/bin:/sbin:/bin";
        start.Environment["ROOT"] = _root;
        start.Environment.Remove("CCR_ARTIFACTS");
        return Process.Start(start)!;
    }

    /// <summary>Waits for the end: the code, and both outputs.</summary>
    public static async Task<(int Code, string Output, string Error)> EndsAsync(Process process)
    {
        Task<string> error = process.StandardError.ReadToEndAsync(Wait.Token());
        string output = await process.StandardOutput.ReadToEndAsync(Wait.Token());
        await process.WaitForExitAsync(Wait.Token());
        return (process.ExitCode, output, await error);
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);
}
