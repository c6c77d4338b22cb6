using Ccr.Ccrctl.Store;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr.Ccrctl.Messages;

/// <summary>The part of ccrctl check that reads the outboxes of a store's applications.</summary>
internal static class OutboxCheck
{
    public static async Task AddAsync(
        HealthFindings findings, StoreRequest request, StoreOrphans databases, HashSet<string> applications,
        CancellationToken cancel)
    {
        foreach ((string name, ReadOnlyDatabase database) in databases.Answering)
        {
            try
            {
                foreach (string application in (await StoredOutbox.ApplicationsAsync(database, cancel) ?? [])
                    .Where(one => applications.Contains(SlotNames.SharedNameOf(one))))
                {
                    StoredOutbox outbox = await StoredOutbox.ReadAsync(database, application, cancel);
                    OutboxHealth.Report(
                        findings, name, database.Kind.Messages!, outbox.Counts, WhyWaiting(outbox),
                        databases.IsStore(database) ? request.AdviceOptions : OptionsFromVariable(name, database));
                }
            }
            catch (CommandFailedException e) when (e.ExitCode == ExitCodes.Refused && !databases.IsStore(database))
            {
                // This is a replica's connection string. Tables that it may not read are another application's.
            }
            catch (CommandFailedException e)
            {
                findings.Add(
                    ProblemTable.CheckFailed.Of(name, $"The outbox in {name} was not checked. {e.Message}", ""));
            }
        }
    }

    /// <summary>Names the variable that has the connection string. ccrctl reads it, and not the shell.</summary>
    private static string OptionsFromVariable(string name, ReadOnlyDatabase database) =>
        $" --store {ShellWord.Quoted(StoreOptions.VariablePrefix + StoreOrphans.VariableOf(name))}"
        + (database.Kind.Messages is MySqlMessages ? " --kind mysql" : "");

    private static string WhyWaiting(StoredOutbox outbox) =>
        (outbox.Unconfirmed > 0 ? $"The commit of {outbox.Unconfirmed} is unconfirmed. " : "")
        + $"The health report of {outbox.Application} has the cause. Start a replica if none is running";
}
