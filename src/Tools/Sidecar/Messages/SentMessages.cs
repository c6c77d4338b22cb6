using System.Data.Common;
using System.Threading.Channels;
using Ccr.Databases.Messages;
using Ccr.Messaging;
using Ccr.Resources.Xa;
using Ccr.Runtime.Messaging.Jobs;
using Microsoft.Extensions.Hosting;

namespace Ccr.Sidecar.Messages;

/// <summary>
/// Provides the function ccr.send, and tells the job queue about the rows of this sidecar's commits. The queue's own
/// sweep finds all other rows: those of ordinary sessions, of triggers, and of a sidecar that has died.
/// </summary>
internal sealed class SentMessages(CcrRuntime ccr) : BackgroundService
{
    private const int Never = -1;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1), StartTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The descriptions of the transactions that have sent something, and have committed everywhere.</summary>
    private readonly Channel<string> _committed = Channel.CreateUnbounded<string>(new() { SingleReader = true });

    /// <summary>The database's count of connections at the last check. A new one may lead to a new database.</summary>
    private volatile int _checkedAt = Never;

    public MessagingParts Parts { get; private set; } = null!;

    private JobQueue Jobs => Parts.Jobs!;

    /// <summary>A database that is down does not stop the start. Tables that cannot be used do.</summary>
    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        try
        {
            await ProvideAsync(cancellationToken).WaitAsync(StartTimeout, cancellationToken);
        }
        catch (InvalidOperationException e)
        {
            throw new ArgumentException($"Sidecar:Messages: {e.Message}", e);
        }
        catch (Exception e) when (e is DbException or TimeoutException or IOException)
        {
            // The loop tries again, and reports it.
        }

        await base.StartAsync(cancellationToken);
    }

    /// <summary>Returns null for a branch in another database than that of the messages.</summary>
    public async Task<SendingBranch?> JoinAsync(XaConnection connection, LentSession session)
    {
        Parts = (await ccr.PartsAsync(CancellationToken.None)).Messages!;
        if (connection.Branch.Where != Jobs.Database.Application)
        {
            return null;
        }

        if (_checkedAt == Never)
        {
            await ProvideAsync(CancellationToken.None);
        }

        return new(ccr, Parts, connection, session, action => _committed.Writer.TryWrite(action));
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        Task<bool>? news = null;
        for (int failures = 0; !stoppingToken.IsCancellationRequested;)
        {
            try
            {
                await StepAsync(stoppingToken);
                failures = 0;
            }
            catch (Exception e)
            {
                if (++failures == 2 && !stoppingToken.IsCancellationRequested)
                {
                    MessagingLog.TablesFailing(ccr.Setup.Logger, "function ccr.send", Jobs.Database.Name, e.Message);
                }
            }

            news = news is { IsCompleted: false } ? news : _committed.Reader.WaitToReadAsync(stoppingToken).AsTask();
            await ((Task)news).WaitAsync(Interval, stoppingToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task StepAsync(CancellationToken stop)
    {
        HashSet<string> actions = [];
        while (_committed.Reader.TryRead(out string? action))
        {
            actions.Add(action);
        }

        if (_checkedAt != Jobs.Database.Opened)
        {
            await ProvideAsync(stop);
        }

        if (actions.Count > 0)
        {
            Jobs.Committed(await Jobs.Database.UseAsync(
                connection => SendFunctions.ListSentAsync(connection, Jobs.Table, actions, stop), stop));
        }
    }

    /// <exception cref="InvalidOperationException">The tables cannot be used. The message says what to do.</exception>
    private async Task ProvideAsync(CancellationToken cancel)
    {
        Parts = (await ccr.PartsAsync(cancel)).Messages!;
        await Jobs.Origin.ProvideAsync(cancel);
        await Jobs.ProvideAsync(cancel);
        _checkedAt = await Jobs.Database.UseDetachedAsync(
            async connection =>
            {
                int opened = Jobs.Database.Opened;
                await SendFunctions.Tables.ProvideAsync(connection, isNeeded: true, cancel);
                return await SendFunctions.TryRegisterAsync(connection, Jobs.Table, ccr.Setup.Code.Routes.Local, cancel)
                    ? opened
                    : throw new InvalidOperationException(
                        $"Another application keeps its messages in the database {Jobs.Database.Name}. Name another "
                        + $"database. If that application is gone, delete the rows of ccr.{SendFunctions.Receivers}.");
            },
            cancel);
    }
}
