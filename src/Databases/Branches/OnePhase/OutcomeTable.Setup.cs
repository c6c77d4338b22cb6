using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Ccr.Client;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Resources.Xa;

/// <summary>
/// The number by which branch names refer to a one-phase database, or 0 and the reason why the database cannot decide.
/// </summary>
internal sealed record DeciderState(ulong Number, string? WhyNot = null, bool IsTransient = false);

/// <content>
/// Creates the tables, and commits a random number to the database before a branch name has that number. No other
/// database has it, and no copy from before this process started.
/// </content>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to dispose of.")]
internal sealed partial class OutcomeTable
{
    private const int CheckMs = 30_000, RetryMs = 2_000;

    private static readonly DeciderState NotNeeded = new(0, "Add both databases in the same call of AddCcr.");

    private readonly SemaphoreSlim _checking = new(1);
    private volatile DeciderState? _state;
    private long _checkAtMs;
    private ulong _number;

    /// <summary>
    /// False if the program has no other database for which this one could decide. This database then gets no tables.
    /// </summary>
    public bool IsNeeded { get; set; }

    /// <summary>Why the database could not decide at the last check, or null.</summary>
    public string? CannotDecideReason => _state?.WhyNot;

    /// <summary>Gets each new reason why the database cannot decide.</summary>
    public ILogger Logger { get; set; } = NullLogger.Instance;

    private bool IsCheckDue => database.Time.NowMs() >= Volatile.Read(ref _checkAtMs);

    /// <summary>A decision could not be written, so the next transaction checks the tables.</summary>
    public void CheckAgain() => Volatile.Write(ref _checkAtMs, 0);

    /// <summary>
    /// Checks again, and returns why the database still cannot decide, or null. The health report uses this.
    /// </summary>
    public async Task<string?> ObjectionAsync(CancellationToken cancel) => CannotDecideReason is null ? null
        : (await UseAsync(BranchMode.ReadWrite, (c, deadline) => ProvideAsync(c, deadline).AsTask(), cancel)
            .ConfigureAwait(false)).WhyNot;

    /// <summary>
    /// Sets up the tables and the number if a check is due. Call it before a branch begins on the connection, so that
    /// the branch's snapshot has the number.
    /// </summary>
    public async ValueTask<DeciderState> ProvideAsync(DbConnection connection, CancellationToken cancel)
    {
        if (!IsNeeded || !IsCheckDue)
        {
            return _state ?? NotNeeded;
        }

        using SemaphoreLease turn = await _checking.EnterAsync(cancel).ConfigureAwait(false);
        if (IsCheckDue)
        {
            string? before = CannotDecideReason;
            DeciderState now = _state = await CheckAsync(connection, cancel).ConfigureAwait(false);
            Volatile.Write(ref _checkAtMs, database.Time.NowMs() + (now.Number == 0 ? RetryMs : CheckMs));
            if (now.WhyNot is { } why && why != before)
            {
                OnePhaseCannotDecide(Logger, database.Name, why);
            }
        }

        return _state!;
    }

    /// <summary>Commits a new number, unless the database has the last one with its present origin.</summary>
    private async Task ProvideNumberAsync(DbConnection connection, CancellationToken cancel)
    {
        string origin = await OriginAsync(connection, cancel).ConfigureAwait(false);
        RecoveryFork? fork = await dialect.ReadForkAsync(connection, cancel).ConfigureAwait(false);
        if (_number == 0
            || !(await QueryAsync(connection, Statements.ReadOrigin(_number), cancel).ConfigureAwait(false))
                .Contains(origin)
            || fork != await StoredForkAsync(connection, _number, cancel).ConfigureAwait(false))
        {
            ulong random = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
            _number = (Mark << RandomBits) | (random & ((1UL << RandomBits) - 1));
            string second = fork is null ? "" : $"; {Statements.AddDecider(RecoveryFork.KeyOf(_number), fork.Text)}";
            await WriteAsync(connection, Statements.AddDecider(_number, origin) + second, cancel).ConfigureAwait(false);
        }
    }

    private async Task<DeciderState> CheckAsync(DbConnection connection, CancellationToken cancel)
    {
        try
        {
            foreach ((string probe, string create) in Statements.Tables)
            {
                // Another replica may create the table at the same time.
                if (await ErrorOfAsync(probe, BranchMode.ReadOnly).ConfigureAwait(false) is not null
                    && await ErrorOfAsync(create, BranchMode.ReadWrite).ConfigureAwait(false) is { } error
                    && await ErrorOfAsync(probe, BranchMode.ReadOnly).ConfigureAwait(false) is not null)
                {
                    return await CannotDecideAsync(error, $" As the database's owner, run: {create}")
                        .ConfigureAwait(false);
                }
            }

            if (await dialect.CheckAsync(connection, cancel).ConfigureAwait(false) is { } why)
            {
                return new(0, why);
            }

            await ProvideNumberAsync(connection, cancel).ConfigureAwait(false);
            return new(_number);
        }
        catch (DbException e) when (connection.State == ConnectionState.Open && !cancel.IsCancellationRequested)
        {
            return await CannotDecideAsync(e, "").ConfigureAwait(false);
        }

        async Task<DeciderState> CannotDecideAsync(DbException error, string advice)
        {
            // This throws if the cause is a broken connection, because the next connection may work.
            await database.Engine.RequirePrimaryAsync(connection, cancel).ConfigureAwait(false);
            return new(0, error.Message + advice, error.IsTransient);
        }

        async Task<DbException?> ErrorOfAsync(string sql, BranchMode mode)
        {
            try
            {
                await ExecuteAsync(connection, sql, mode, cancel).ConfigureAwait(false);
                return null;
            }
            catch (DbException e) when (connection.State == ConnectionState.Open && !cancel.IsCancellationRequested)
            {
                return e;
            }
        }
    }

    /// <summary>A one-phase database lacks its tables, or may lose commits.</summary>
    /// <remarks>Correct what the reason names.</remarks>
    [LoggerMessage(1700, LogLevel.Warning,
        "The one-phase database {Name} cannot store decisions, so no transaction may write to it and to another "
        + "database. {Reason}")]
    private static partial void OnePhaseCannotDecide(ILogger logger, string name, string reason);
}
