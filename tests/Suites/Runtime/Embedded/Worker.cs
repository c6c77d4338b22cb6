using System.Collections.Concurrent;

namespace Ccr.Embedded.Tests;

/// <summary>One process of the application, with its manager embedded.</summary>
internal sealed class Worker : IAsyncDisposable
{
    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(60);

    private readonly TestProcess _process;
    private readonly TaskCompletionSource<string> _node = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _reading;

    private Worker(TestProcess process)
    {
        _process = process;
        _reading = Task.WhenAll(ReadAsync(), process.Drained);
    }

    /// <summary>Its slot.</summary>
    public string Node { get; private set; } = "";

    /// <summary>Actions that its Clients were told are committed.</summary>
    public ConcurrentQueue<string> Committed { get; } = new();

    /// <summary>What it wrote for people.</summary>
    public string Errors => _process.Error;

    /// <summary>Ends when the process has ended.</summary>
    public Task Ended => _process.Exited;

    public bool HasEnded => _process.HasExited;

    /// <summary>Starts one, and waits until it has its slot.</summary>
    /// <param name="root">The root of the slots.</param>
    /// <param name="databases">The folder of the databases.</param>
    /// <param name="clients">How many actions it runs at a time.</param>
    /// <param name="failpoint">Where it kills itself (CCR_FAILPOINT); null: nowhere.</param>
    public static async Task<Worker> StartAsync(string root, string databases, int clients, string? failpoint = null)
    {
        string program = ThisBuild.OutputOf("Ccr.InternalsApp", "Ccr.InternalsApp.dll");
        Worker worker = new(new TestCommand("dotnet", program, "embedded", root, databases, $"{clients}")
        {
            Pipes = Pipes.All,
            Environment = { ["CCR_FAILPOINT"] = failpoint ?? "", ["DOTNET_TieredPGO"] = "0" },
        }.Start());
        worker.Node = await worker._node.Task.WaitAsync(StartLimit);
        return worker;
    }

    /// <summary>kill -9.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await Ended;
        await _reading;
    }

    /// <summary>A clean stop.</summary>
    public async Task StopAsync()
    {
        _process.Input.Close();
        await Ended.WaitAsync(StartLimit);
        await _reading;
        Assert.True(_process.ExitCode == 0, Errors);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            await KillAsync();
        }

        _process.Dispose();
    }

    private async Task ReadAsync()
    {
        while (await _process.ReadLineAsync() is { } line)
        {
            string[] words = line.Split(' ');
            if (words is ["node", _])
            {
                _node.TrySetResult(words[1]);
            }
            else if (words is ["committed", _])
            {
                Committed.Enqueue(words[1]);
            }
        }

        _node.TrySetException(new InvalidOperationException($"The worker ended: {Errors}"));
    }
}
