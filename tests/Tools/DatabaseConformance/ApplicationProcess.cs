using System.Diagnostics;

namespace Ccr.DatabaseConformance;

/// <summary>The suite's side of an <see cref="Application"/>. Disposal kills it.</summary>
internal sealed class ApplicationProcess : IDisposable
{
    private readonly Process _process;
    private readonly Steps _steps;
    private readonly Action<string> _log;

    public ApplicationProcess(Steps steps, Action<string> log)
    {
        (_steps, _log) = (steps, log);
        string name = typeof(Application).Assembly.GetName().Name!;
        string program = ThisBuild.OutputOf(name, $"{name}.dll");
        _process = Process.Start(new ProcessStartInfo("dotnet", [program, Application.Argument])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _process.ErrorDataReceived += (_, line) => log(line.Data ?? "The application has ended.");
        _process.BeginErrorReadLine();
    }

    /// <summary>Returns the first word of the answer. If the process ends, the outcome is in doubt.</summary>
    public async Task<string> AskAsync(string line)
    {
        (StreamWriter input, StreamReader output) = (_process.StandardInput, _process.StandardOutput);
        await input.WriteLineAsync(line);
        while (await output.ReadLineAsync().WaitAsync(Testbed.Timeout) is { } answer)
        {
            if (answer != Application.AtStep)
            {
                _log(answer);
                return answer.Split(' ')[0];
            }

            if (await _steps.PassAsync(Application.Tested, isRequest: true, () => { }))
            {
                await input.WriteLineAsync();
            }
        }

        return Application.InDoubt;
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
