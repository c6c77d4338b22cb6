namespace Ccr.TestSupport;

/// <summary>The standard streams that are pipes to the test. A process inherits the others.</summary>
[Flags]
public enum Pipes
{
    /// <summary>The process inherits all three streams.</summary>
    None = 0,

    /// <summary>Standard input.</summary>
    Input = 1,

    /// <summary>Standard output.</summary>
    Output = 2,

    /// <summary>Standard error.</summary>
    Error = 4,

    /// <summary>All three streams.</summary>
    All = Input | Output | Error,
}

/// <summary>A program with its arguments, and how to run it.</summary>
public sealed record TestCommand(params string[] Words)
{
    /// <summary>The working directory. The default is the test's own.</summary>
    public string? Directory { get; init; }

    /// <summary>Changes to the environment. Null removes a variable.</summary>
    public Dictionary<string, string?> Environment { get; init; } = [];

    /// <summary>The redirected streams.</summary>
    public Pipes Pipes { get; init; } = Pipes.Output | Pipes.Error;

    /// <summary>The whole standard input for <see cref="RunAsync"/>.</summary>
    public string? Input { get; init; }

    /// <summary>The timeout of each wait that is not given its own.</summary>
    public TimeSpan Limit { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>False leaves the process and its children running after disposal.</summary>
    public bool KillsOnDispose { get; init; } = true;

    /// <summary>Receives each line of standard output.</summary>
    public Action<string>? OnOutput { get; init; }

    /// <summary>Receives each line of standard error.</summary>
    public Action<string>? OnError { get; init; }

    /// <summary>Starts the process.</summary>
    public TestProcess Start() => new(this);

    /// <summary>Runs the process to its end. Throws if an exit code is expected and it has another.</summary>
    public async Task<ProcessResult> RunAsync(int? expected = 0)
    {
        using TestProcess process = new(Input is null ? this : this with { Pipes = Pipes | Pipes.Input });
        if (Input is not null)
        {
            await process.Input.WriteAsync(Input);
            process.Input.Close();
        }

        ProcessResult result = await process.WaitAsync();
        return expected is null || result.ExitCode == expected
            ? result
            : throw new InvalidOperationException($"{this}: expected exit code {expected}, but got {result}");
    }

    /// <inheritdoc cref="RunAsync"/>
    public ProcessResult Run(int? expected = 0) => Task.Run(() => RunAsync(expected)).GetAwaiter().GetResult();

    /// <inheritdoc/>
    public override string ToString() => string.Join(' ', Words);
}

/// <summary>The exit code and the output of a process.</summary>
public sealed record ProcessResult(int ExitCode, string Output, string Error)
{
    /// <summary>Standard output, followed by standard error.</summary>
    public string Text => Output + Error;

    /// <inheritdoc/>
    public override string ToString() => $"exit code {ExitCode}\n{Output}\n{Error}";
}
