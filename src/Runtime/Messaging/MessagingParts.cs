using Ccr.Client;
using Ccr.Protocol;
using Ccr.Runtime.Messaging.Jobs;

namespace Ccr.Messaging;

/// <summary>The running inbox and outbox. A program that has added neither has no instance.</summary>
internal sealed class MessagingParts : IAsyncDisposable
{
    /// <summary>How long a program that stops may still send its last messages.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, MessageDatabase> _databases = [];
    private readonly CancellationTokenSource _closing = new();
    private readonly Deadline _stopping;
    private readonly TimeProvider _time;
    private readonly Task _running;

    /// <summary>Starts the inbox and the outbox. The caller must have no ambient transaction.</summary>
    public MessagingParts(CcrSetup setup, RunningParts parts)
    {
        (_time, _stopping) = (setup.Time, new Deadline(Timeout.InfiniteTimeSpan, setup.Time));
        OtherOutbox[] otherOutboxes = [];
        if (setup.Code.Outbox is { } outbox)
        {
            MessageDatabase own = DatabaseOf(outbox.Database);
            MessageDatabase[] others = [.. setup.Recovery.Databases.Keys.Select(DatabaseOf).Where(one => one != own)];
            Outbox = new OutboxRelay(
                own, LogPlace.NameOf(LogPlace.ApplicationOf(setup)),
                new Delivery(() => outbox.Sender!(setup.Container), _time), new OutboxActions(setup, others),
                new UnfinishedTransactions(others, parts), setup.Logger)
            {
                Sends = outbox.Sender is not null,
            };
            Jobs = new JobQueue(setup, Outbox, others, parts);
            otherOutboxes = [.. others.Where(one => one.Kind.Messages is not null)
                .Select(one => new OtherOutbox(one, Outbox.Table.Application))];
        }

        if (setup.Code.Inbox is { } inbox)
        {
            Inbox = new InboxKeeper(DatabaseOf(inbox.Database), inbox.Retention, setup.Logger);
        }

        parts.Health.Messages = Health =
            new MessagingHealth(Outbox, Jobs, otherOutboxes, Inbox, parts.Consumers, _time);
        _running = Task.WhenAll(
            Task.Run(() => Outbox?.RunAsync(_closing.Token, _stopping.Token) ?? Task.CompletedTask),
            Task.Run(() => Jobs?.RunAsync(_closing.Token, _stopping.Token) ?? Task.CompletedTask),
            Task.Run(() => Inbox?.RunAsync(_closing.Token) ?? Task.CompletedTask));

        MessageDatabase DatabaseOf(string name) => _databases.GetValueOrDefault(name = setup.Databases[name].Name)
            ?? (_databases[name] = new MessageDatabase(setup, name));
    }

    public OutboxRelay? Outbox { get; }

    public JobQueue? Jobs { get; }

    public InboxKeeper? Inbox { get; }

    public MessagingHealth Health { get; }

    /// <exception cref="Microsoft.Extensions.Options.OptionsValidationException">
    /// AddInbox or AddOutbox was called wrongly.
    /// </exception>
    public static void Check(CcrSetup setup)
    {
        Require("AddOutbox", setup.Code.Outbox?.Database);
        Require("AddInbox", setup.Code.Inbox?.Database);
        if (setup is { Code.Outbox.NeedsContainer: true, Container: null })
        {
            throw CcrSetup.Wrong("Without a host there is no container: give AddOutbox the sender itself.");
        }

        if (setup is { Code.Routes.NeedsContainer: true, Container: null })
        {
            throw CcrSetup.Wrong("Without a host there is no container: give AddHandler a function.");
        }

        if (setup.Code is { Routes.Local.Count: > 0, Outbox: null })
        {
            throw CcrSetup.Wrong("Local messages are rows of the outbox: also call AddOutbox with a database's name.");
        }

        void Require(string call, string? name)
        {
            if (name is not null && !setup.Databases.ContainsKey(name))
            {
                throw CcrSetup.Wrong(NearestWord.Sentence(
                    $"{call} names the database '{name}', and there is none", name, [.. setup.Databases.Keys],
                    "name one that was added with AddPostgreSql, AddMariaDb or AddMySql."));
            }
        }
    }

    /// <summary>
    /// Waits until the relay has started. Until then a message needs a second connection, and a burst of transactions
    /// may leave none free.
    /// </summary>
    public async Task WaitForOutboxAsync(CancellationToken cancel) => await (Outbox?.Started ?? Task.CompletedTask)
        .WaitAsync(StartTimeout, _time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public async ValueTask DisposeAsync()
    {
        _stopping.Restart(StopTimeout);
        await _closing.CancelAsync().ConfigureAwait(false);
        await _running.WaitAsync(2 * StopTimeout, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _stopping.CancelAsync().ConfigureAwait(false);
        foreach (MessageDatabase database in _databases.Values)
        {
            await database.DisposeAsync().ConfigureAwait(false);
        }

        _closing.Dispose();
        _stopping.Dispose();
    }
}
