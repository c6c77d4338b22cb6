using System.Runtime.CompilerServices;

namespace Ccr;

/// <summary>
/// Runs work in transactions. <see cref="CcrRuntime"/> implements it. Code that depends only on this interface can have
/// unit tests without a database, with FakeCcr of the package Ccr.Testing.
/// </summary>
public interface ICcrRunner
{
    /// <inheritdoc cref="CcrRuntime.RunAsync(Func{CancellationToken, Task}, CancellationToken)"/>
    Task RunAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="CcrRuntime.RunAsync(Func{CancellationToken, Task}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    Task RunAsync(
        Func<CancellationToken, Task> work, CcrRunOptions? options, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="CcrRuntime.RunAsync{T}(Func{CancellationToken, Task{T}}, CancellationToken)"/>
    Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="CcrRuntime.RunAsync{T}(Func{CancellationToken, Task{T}}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> work, CcrRunOptions? options, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="CcrRuntime.RunInSavepointAsync"/>
    Task RunInSavepointAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement ICcrRunner.RunInSavepointAsync.");

    /// <inheritdoc cref="CcrRuntime.AfterCommit(Func{Task})"/>
    void AfterCommit(Func<Task> callback);

    /// <inheritdoc cref="CcrRuntime.AfterCommit(Func{Task})"/>
    void AfterCommit(Action callback);
}
