using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using Ccr.Client;

namespace Ccr.Sidecar;

/// <summary>
/// One run of the program's work: an attempt of a caller, or one request to a service. Connections and calls that show
/// its token work in the transaction in which it was created.
/// </summary>
/// <param name="stopped">Cancelled when the transaction is rolled back.</param>
/// <param name="isLate">Returns true once the transaction's time is up, if that is known here.</param>
internal sealed class Attempt(CancellationToken stopped, Func<bool>? isLate = null) : IDisposable
{
    public const string TimedOut = "The transaction has reached its timeout (timeoutMs), and was rolled back.";

    public const string RolledBackAtCaller =
        $"{RolledBack} Its caller gets the reason, such as its timeout (timeoutMs).";

    public const string NotOpen =
        "No open transaction has this token. After a transaction, leave it or close the connection.";

    private const string RolledBack = "The transaction was rolled back while the program worked.";
    private const string GivenUp = "This work belongs to a request or a run that has failed, and was rolled back.";
    private const string TokenPrefix = Ccr.Http.LostTransaction.TokenPrefix;
    private const int TokenDigits = 32;

    private readonly ExecutionContext _transaction = ExecutionContext.Capture()!;
    private readonly TransactionContext? _context = TransactionContext.Locate().Join();
    private readonly CancellationTokenSource _closing = new();
    private readonly TaskCompletionSource _unused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ending = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _quiet = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private HashSet<string>? _requests;
    private Exception? _failure, _unfinished;
    private int _users, _resting;
    private bool _isClosed, _isGivenUp;
    private bool? _hasTimedOut;

    public string Token { get; } = TokenPrefix + RandomNumberGenerator.GetHexString(TokenDigits, lowercase: true);

    /// <summary>The transaction's ID.</summary>
    public string? Id => _context?.Id.ToString();

    public bool IsUsed { get; private set; }

    /// <summary>Completes when it is known whether the work has committed.</summary>
    public Task<ControlReply>? Outcome { get; init; }

    /// <summary>Completes when the program has responded or answered. Idle connections then rest.</summary>
    public Task Ending => _ending.Task;

    /// <summary>Why the work cannot commit, or null.</summary>
    public Exception? Obstacle => _failure ?? _unfinished;

    /// <summary>Cancelled when the work has ended.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>Cancelled when the transaction is rolled back, also after the work has ended.</summary>
    public CancellationToken Stopped => stopped;

    /// <summary>True if the timeout has caused the rollback. The first answer after the rollback stays.</summary>
    public bool HasTimedOut => stopped.IsCancellationRequested && (_hasTimedOut ??= isLate?.Invoke() == true);

    /// <summary>The error for a statement or a call that comes after <see cref="Closing"/>.</summary>
    public string WhyClosed => !stopped.IsCancellationRequested ? _isGivenUp ? GivenUp : NotOpen
        : HasTimedOut ? TimedOut
        : _context is TransactionContext.Root root ? $"{RolledBack} {root.Action.RolledBackBecause?.Text}".TrimEnd()
        : RolledBackAtCaller;

    /// <summary>
    /// The last error that the program got. If the program gives up, this error decides the retry. A later statement or
    /// call that succeeds clears it, because the program has then handled the error.
    /// </summary>
    public Exception? LastError { get; set; }

    /// <summary>The reason to report if the program gives up.</summary>
    public Exception? Cause => _failure ?? LastError ?? _unfinished;

    public static bool IsToken(string text) =>
        text.Length == TokenPrefix.Length + TokenDigits && text.StartsWith(TokenPrefix, StringComparison.Ordinal);

    /// <summary>The transaction must roll back, whatever the program answers.</summary>
    public Exception Fail(Exception why) => Interlocked.CompareExchange(ref _failure, why, null) ?? why;

    /// <inheritdoc cref="Fail(Exception)"/>
    public Exception Fail(string why) => Fail(new InvalidOperationException(why, LastError));

    /// <summary>The work must not commit. A service may still undo it alone.</summary>
    public void LeaveUnfinished(Exception why) => Interlocked.CompareExchange(ref _unfinished, why, null);

    /// <summary>A server's error may quote the token, and Ccr logs errors.</summary>
    public string WithoutToken(string text) => text.Replace(Token, "TOKEN", StringComparison.Ordinal);

    public void ThrowIfFailed() => Throw(_failure);

    public void ThrowUnlessComplete() => Throw(Obstacle);

    /// <summary>Runs code in the transaction, as if the work had started it.</summary>
    /// <exception cref="InvalidOperationException">The work has ended.</exception>
    public async Task UseAsync(Func<Task> use)
    {
        if (!await TryUseAsync(use))
        {
            throw new InvalidOperationException(WhyClosed);
        }
    }

    /// <summary>Runs code in the transaction. Returns false instead if the work has ended.</summary>
    public async Task<bool> TryUseAsync(Func<Task> use)
    {
        lock (_lock)
        {
            if (_isClosed)
            {
                return false;
            }

            (_users, IsUsed) = (_users + 1, true);
        }

        try
        {
            ThrowUnlessComplete();
            ExecutionContext.Restore(_transaction); // it lasts until this method returns
            await use();
            return true;
        }
        finally
        {
            lock (_lock)
            {
                _users--;
                CloseIfQuiet();
                if (_users == 0 && _isClosed)
                {
                    _unused.SetResult();
                }
            }
        }
    }

    /// <summary>After <see cref="Ending"/>, a connection is idle and outside BEGIN, and has no input.</summary>
    public void Rest()
    {
        lock (_lock)
        {
            _resting++;
            CloseIfQuiet();
        }
    }

    /// <summary>Ends a rest. Returns false if the work has ended meanwhile, so that further input is late.</summary>
    public bool TryWake()
    {
        lock (_lock)
        {
            _resting--;
            return !_isClosed;
        }
    }

    /// <summary>Records a call. Returns false if an identical one has no response yet.</summary>
    public bool TryAddRequest(string fingerprint)
    {
        lock (_lock)
        {
            return (_requests ??= []).Add(fingerprint);
        }
    }

    /// <summary>A call has its response, so it may be sent again.</summary>
    public void RemoveRequest(string fingerprint)
    {
        lock (_lock)
        {
            _requests?.Remove(fingerprint);
        }
    }

    /// <summary>Waits for a limited time until no call runs, and all connections rest.</summary>
    public async Task FinishAsync()
    {
        lock (_lock)
        {
            _ending.SetResult();
            CloseIfQuiet();
        }

        if (_failure is null)
        {
            await _quiet.Task.WaitAsync(SidecarLimits.BegunWork, stopped)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Stops the connections and calls, and waits for them.</summary>
    /// <param name="isGivenUp">The work is going to be rolled back.</param>
    public Task CloseAsync(bool isGivenUp)
    {
        lock (_lock)
        {
            (_isClosed, _isGivenUp) = (true, isGivenUp);
            if (_users == 0)
            {
                return Task.CompletedTask;
            }
        }

        _closing.Cancel();
        _ending.TrySetResult();
        return _unused.Task;
    }

    public void Dispose() => _closing.Dispose();

    private void CloseIfQuiet()
    {
        if (_ending.Task.IsCompleted && _resting == _users)
        {
            _isClosed = true;
            _quiet.TrySetResult();
        }
    }

    private static void Throw(Exception? error)
    {
        if (error is not null)
        {
            ExceptionDispatchInfo.Throw(error);
        }
    }
}
