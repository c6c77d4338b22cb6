using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr;

/// <summary>
/// Adds the report of the program's manager, and two problems that only the program can see: it has no manager, or its
/// own connections to a database fail.
/// </summary>
internal sealed class ApplicationHealth(CcrRuntime runtime) : IHealthSource
{
    /// <summary>The wait for a node's report. It is longer than the 9 s to which a manager limits its checks.</summary>
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(10);

    public string Subject => "the manager";

    public static HealthMonitor MonitorOf(CcrRuntime runtime)
    {
        HealthMonitor monitor = new(() => new HealthFindings(runtime.Setup.Program, null), runtime.Setup.Time)
        {
            Timeout = NodeTimeout + TimeSpan.FromSeconds(2),
        };
        monitor.Add(new ApplicationHealth(runtime));
        monitor.Add(runtime.Setup.Code is { Outbox: null, Inbox: null } ? null : new OfMessages(runtime));
        return monitor;
    }

    public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        RunningParts parts = await runtime.PartsAsync(cancellation).ConfigureAwait(false);
        if (parts.Manager?.StoreProblem is { } down)
        {
            findings.Add(down);
            if (parts.Manager.Runner.Own?.Runtime.Health is { } health)
            {
                findings.Include(await health.RefreshAsync(cancellation).ConfigureAwait(false));
            }

            return;
        }

        if (parts.Manager?.FallbackProblem is { } fallback)
        {
            findings.Add(fallback);
        }

        XaDatabase[] databases = [.. runtime.Setup.Databases.Values];
        Task<string?[]> connecting = Task.WhenAll(databases.Select(one => ProbeAsync(one, findings, cancellation)));
        Task others = Task.WhenAll(
            Task.WhenAll(databases.Concat(runtime.Setup.Tenants?.Databases ?? [])
                .Where(one => one is { TwoPhase: not null, Sessions.HasFailedToPrepare: true })
                .Select(one => CheckPrepareAsync(one, findings, cancellation))),
            parts.Manager?.OldLogs is { } old
                ? new AdoptionHealth(old).CheckAsync(findings, cancellation)
                : Task.CompletedTask,
            parts.Manager?.OtherStores?.CheckAsync(findings, cancellation) ?? Task.CompletedTask);

        // Until a store is chosen, there is no manager to ask. The search for one has just tested recovery's
        // connections.
        NodeHealth? report = parts.Manager is { IsChosen: false } ? null
            : await OfManagerAsync(parts, findings, cancellation).ConfigureAwait(false);
        string?[] failures = await connecting.ConfigureAwait(false);
        HealthFindings own = new("", parts.Manager is { NodeFolder: "" } ? null : parts.Layout.Root);
        for (int i = 0; i < databases.Length; i++)
        {
            if (failures[i] is null && databases[i].Outcomes is { } table)
            {
                await CheckOnePhaseAsync(table, own, cancellation).ConfigureAwait(false);
            }
            else if ((failures[i] ?? WhyNotRecovered(parts, report, databases[i].Name)) is { } cause)
            {
                DatabaseHealth.AddUnreachable(own, databases[i].Name, cause);
            }
        }

        if (!parts.IsEmbedded)
        {
            // An embedded manager reports these itself.
            parts.Health.Journal.Check(findings);
            Array.ForEach([.. databases.Select(one => one.Standbys?.Problem).OfType<HealthProblem>()], findings.Add);
        }

        findings.Include(own.ToReport());
        if (report is not null)
        {
            findings.Include(report);
        }

        await others.ConfigureAwait(false);
    }

    private static async Task CheckOnePhaseAsync(OutcomeTable table, HealthFindings findings, CancellationToken cancel)
    {
        findings.Read(ReadingNames.DatabaseUp, table.Name, 1);
        if (await table.ObjectionAsync(cancel).ConfigureAwait(false) is { } why)
        {
            findings.Failed(table.Name, $"The one-phase database {table.Name} cannot store decisions. {why}");
        }
    }

    /// <summary>Reports a server that cannot prepare, from the first failed transaction until it can.</summary>
    private static async Task CheckPrepareAsync(XaDatabase database, HealthFindings findings, CancellationToken cancel)
    {
        string? why = null;
        bool hasAnswered = await ConnectionProbe.WhyNotAsync(
            database,
            async (connection, timeout) =>
                why = await database.Dialect.WhyNoPrepareAsync(connection, timeout).ConfigureAwait(false),
            cancel).ConfigureAwait(false) is null;
        database.Sessions.HasFailedToPrepare = why is not null || (!hasAnswered && !database.IsTenant);
        if (why is not null)
        {
            findings.Add(ProblemTable.TransactionsFailing.Of(
                database.Name, $"Transactions have failed because {database.Name} cannot prepare: {why}", ""));
        }
    }

    private static string? WhyNotRecovered(RunningParts parts, NodeHealth? report, string name)
    {
        if (report is null)
        {
            return null;
        }

        string? why = report.Problems.FirstOrDefault(
                one => one.Kind == ProblemKinds.DatabaseUnreachable && one.Subject == name && one.Node == report.Node)
            ?.Cause;
        bool isKnown = report.Readings.Any(one => one.Name == ReadingNames.DatabaseUp && one.Subject == name);
        return why is null && isKnown ? null : RecoveryProbe.Explain(parts, name, why ?? DatabaseHealth.NotServed);
    }

    /// <summary>Returns why the database cannot be reached. Adds a setting that fails the program's commits.</summary>
    private async Task<string?> ProbeAsync(XaDatabase database, HealthFindings findings, CancellationToken cancel)
    {
        bool needsDurability = database is { IsReadOnly: false, IsOnePhase: false }
            && (runtime.Setup.Databases.Values.Count(one => !one.IsReadOnly) > 1
                || runtime.Setup.Code is not { Outbox: null, Inbox: null });
        string? refusal = null, failure = await ConnectionProbe.WhyNotAsync(
            database,
            async (connection, timeout) =>
            {
                await database.Engine.RequirePrimaryAsync(connection, timeout).ConfigureAwait(false);
                refusal = needsDurability && database.Sessions.Guard is { } guard
                    ? await guard.WhyRefusingAsync(connection, timeout).ConfigureAwait(false)
                    : null;
            },
            cancel).ConfigureAwait(false);
        if (refusal is not null)
        {
            findings.Add(ProblemTable.TransactionsFailing.Of(
                database.Name, $"{database.Name} refuses two-phase commits and messages: {refusal}", ""));
        }

        return failure;
    }

    /// <summary>Returns null, and adds the reason, if the manager cannot be asked.</summary>
    private async Task<NodeHealth?> OfManagerAsync(
        RunningParts parts, HealthFindings findings, CancellationToken cancellation)
    {
        using Deadline enough = new(NodeTimeout, runtime.Setup.Time, cancellation);
        string why;
        try
        {
            return await (parts.IsEmbedded
                ? (parts.Manager!.Runner.Own?.Runtime.Health ?? throw new IOException("It is not running."))
                    .RefreshAsync(enough.Token)
                : parts.Questions.AskAsync<NodeHealth, AskHealth>(static reference => new(reference), enough.Token))
                .ConfigureAwait(false);
        }
        catch (CcrRefusedException e) when (e.Refusal.Code == RefusalCode.NotPermitted)
        {
            findings.Failed(
                "", "This user may not inspect the node, so its transactions and its recovery cannot be checked: add "
                + "the user to Access:Look there.");
            return null;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            why = "The manager does not answer in time.";
        }
        catch (Exception e) when (e is IOException or CcrException)
        {
            why = $"The manager does not answer: {Printable.Clause(e.Message)}.";
        }

        findings.Add(ProblemTable.ManagerFailed.Of("", why, parts.IsEmbedded ? "" : "ccrctl service status"));
        return null;
    }

    /// <summary>Reports the inbox and the outbox, also while there is no manager.</summary>
    private sealed class OfMessages(CcrRuntime runtime) : IHealthSource
    {
        public string Subject => "the inbox and the outbox";

        public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation) =>
            await (await runtime.PartsAsync(cancellation).ConfigureAwait(false)).Messages!.Health
                .CheckAsync(findings, cancellation).ConfigureAwait(false);
    }
}
