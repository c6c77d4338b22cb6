namespace Ccr.DatabaseConformance;

/// <summary>The suite's side of an <see cref="Application"/>. Disposal kills it.</summary>
internal sealed class ApplicationProcess : IDisposable
{
    private readonly TestProcess _process;
    private readonly Steps _steps;
    private readonly Action<string> _log;

    public ApplicationProcess(Steps steps, Action<string> log)
    {
        (_steps, _log) = (steps, log);
        string name = typeof(Application).Assembly.GetName().Name!;
        string program = ThisBuild.OutputOf(name, $"{name}.dll");
        _process = new TestCommand("dotnet", program, Application.Argument)
        {
            Pipes = Pipes.All,
            OnError = log,
        }.Start();
    }

    /// <summary>Returns the first word of the answer. If the process ends, the outcome is in doubt.</summary>
    public async Task<string> AskAsync(string line)
    {
        await _process.Input.WriteLineAsync(line);
        while (await _process.ReadLineAsync(Testbed.Timeout) is { } answer)
        {
            if (answer != Application.AtStep)
            {
                _log(answer);
                return answer.Split(' ')[0];
            }

            if (await _steps.PassAsync(Application.Tested, isRequest: true, () => { }))
            {
                await _process.Input.WriteLineAsync();
            }
        }

        _log("The application has ended.");
        return Application.InDoubt;
    }

    public void Dispose() => _process.Dispose();
}
