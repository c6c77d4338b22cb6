using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Nodes;
using Ccr.Ccrctl.Store;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// The commands that break or bury a promise: resolve, resolve-orphan, forget, node reset. Each asks
/// twice, each is recorded.
/// </summary>
internal static class HeuristicCommands
{
    public static Command Resolve(CommandContext context)
    {
        Argument<string> id = CommandContext.ActionArgument();
        Option<bool> commit = new("--commit") { Description = "commit here, whatever the superior decides" };
        Option<bool> rollback = new("--rollback") { Description = "roll back here, whatever the superior decides" };
        Option<string?> branch = new("--branch") { Description = "only this branch", HelpName = "ID" };
        Confirmation confirmation = new();
        Command command =
            new("resolve", "Commit or roll back an in-doubt transaction manually: a heuristic decision (asks twice)")
        {
            id, commit, rollback, branch,
        };
        confirmation.AddTo(command);
        StoreOptions store = new(context);
        store.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(commit) == result.GetValue(rollback))
            {
                result.AddError("Specify either --commit or --rollback.");
            }
        });
        command.SetAction(async (parse, cancellation) =>
        {
            await using ManagerChoice manager = await ManagerChoice.OfAsync(context, store, parse, cancellation);
            AtomicActionId action = manager.ChooseFor(parse.GetRequiredValue(id));
            bool commits = parse.GetValue(commit);
            string word = commits ? "commit" : "rollback";
            if (await manager.HasReturnedAsync(action, cancellation))
            {
                confirmation.Require(
                    parse, context.Terminal,
                    $"{action} has committed, except at a participant that was lost and has returned. You are about "
                    + (commits
                        ? "to commit that part. If a repair has repeated its work, that work is then done twice."
                        : "to roll that part back. Unless a repair has repeated its work, that work is then lost."),
                    action.ToString(), word);
            }
            else if (await manager.MayBeInDoubtAsync(action, cancellation))
            {
                confirmation.Require(
                    parse, context.Terminal,
                    $"Node {manager.Node} has prepared {action}, and waits for the decision of its superior. You "
                    + $"are about to {(commits ? "commit" : "roll back")} its part now. If the superior decides "
                    + "differently, the nodes become inconsistent. That is recorded and reported as heuristic damage, "
                    + "and is not repaired automatically.",
                    action.ToString(), word);
            }
            else
            {
                confirmation.RefuseUnlessConfirmed(
                    parse, context.Terminal, $"{action} does not wait for another node's decision at {manager.Node}.");
            }

            string text = await manager.OrderAsync(
                at => new Resolve(
                    at, action, BranchOf(parse.GetValue(branch)), commits ? Decision.Commit : Decision.Rollback,
                    Environment.UserName),
                cancellation);
            return Report(context, parse, text);
        });
        return command;
    }

    public static Command ResolveOrphan(CommandContext context)
    {
        Argument<string> database = new("DATABASE") { Description = "as orphans prints it" };
        Argument<string> name = new("NAME") { Description = "the branch's name, as orphans prints it" };
        Option<bool> commit = new("--commit") { Description = "commit it manually, whatever the log says" };
        Option<bool> rollback = new("--rollback") { Description = "roll it back manually, whatever the log says" };
        Confirmation confirmation = new();
        Command command = new(
            "resolve-orphan", "Finish a prepared branch in a database, as the log says or manually (asks twice)")
        {
            database, name, commit, rollback,
        };
        confirmation.AddTo(command);
        StoreOptions store = new(context);
        store.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(commit) && result.GetValue(rollback))
            {
                result.AddError("Specify either --commit or --rollback, or neither: then the log decides.");
            }
        });
        command.SetAction(async (parse, cancellation) =>
        {
            await using ManagerChoice manager = await ManagerChoice.OfAsync(context, store, parse, cancellation);
            string orphan = parse.GetRequiredValue(name);
            manager.ChooseFor(parse.GetRequiredValue(database), orphan);
            bool commits = parse.GetValue(commit);
            bool byHand = commits || parse.GetValue(rollback);
            if (byHand)
            {
                string word = commits ? "commit" : "rollback";
                confirmation.Require(
                    parse, context.Terminal,
                    $"You are about to {(commits ? "commit" : "roll back")} {orphan} manually. If the log decides "
                    + "differently, the databases of its transaction become inconsistent. That is recorded as "
                    + "heuristic damage, and is not repaired automatically. Without --commit and --rollback the log "
                    + "decides.",
                    orphan, word);
            }

            OrphanDecision decision =
                !byHand ? OrphanDecision.AsLogged : commits ? OrphanDecision.Commit : OrphanDecision.Rollback;
            string text = await manager.OrderAsync(
                at => new ResolveOrphan(at, parse.GetRequiredValue(database), orphan, decision, Environment.UserName),
                cancellation);
            return Report(context, parse, text);
        });
        return command;
    }

    public static Command Forget(CommandContext context)
    {
        Argument<string> id = CommandContext.ActionArgument();
        Confirmation confirmation = new();
        Command command = new("forget", "Clear the recorded heuristic damage of a transaction (asks twice)") { id };
        confirmation.AddTo(command);
        StoreOptions store = new(context);
        store.AddTo(command);
        command.SetAction(async (parse, cancellation) =>
        {
            await using ManagerChoice manager = await ManagerChoice.OfAsync(context, store, parse, cancellation);
            AtomicActionId action = manager.ChooseFor(parse.GetRequiredValue(id));
            if (WarningOfForget(action, manager.Node, await manager.LookAsync(action, cancellation)) is { } warning)
            {
                confirmation.Require(parse, context.Terminal, warning, action.ToString(), "forget");
            }
            else
            {
                confirmation.RefuseUnlessConfirmed(
                    parse, context.Terminal, $"{manager.Node} has recorded no damage of {action}.");
            }

            string text =
                await manager.OrderAsync(at => new ForgetDamage(at, action, Environment.UserName), cancellation);
            return Report(context, parse, text);
        });
        return command;
    }

    public static Command ResetNode(CommandContext context)
    {
        Argument<string> name = new("NAME") { Description = "the node that has a new log, or has returned" };
        Confirmation confirmation = new();
        Command reset = new("reset", "Accept a known node with a new log, or a retired one (asks twice)") { name };
        confirmation.AddTo(reset);
        reset.SetAction(async (parse, cancellation) =>
        {
            string text = parse.GetRequiredValue(name);
            if (!NodeName.TryParse(text, out NodeName node))
            {
                throw new CommandFailedException(
                    ExitCodes.Usage, $"'{text}' is not a node name: use 1 to 24 characters of a-z, 0-9 and '-'.");
            }

            await using OperatorClient manager = await context.ConnectAsync(parse, cancellation);
            confirmation.Require(
                parse, context.Terminal,
                $"If {manager.Identity.Node} has retired {node}, you are about to accept it again. Its unconfirmed "
                + "commits then complete, unless you have forgotten their damage: those wait for your decision. "
                + $"Otherwise you are about to accept a new log of {node}. The decisions in the old log can then no "
                + "longer be queried, and its branches stay in doubt until an operator resolves them.",
                node.Value, "reset");
            return Report(context, parse, await manager.ResetNodeAsync(node, cancellation));
        });
        return reset;
    }

    /// <summary>Null if the records show that there is nothing to forget.</summary>
    private static string? WarningOfForget(AtomicActionId action, NodeName node, IReadOnlyList<ActionStatus>? records)
    {
        if (records?.Any(one => one.State == WirePhrases.HeldState) == true)
        {
            return $"{action} is quarantined at node {node}. You are about to end that: the manager's next start "
                + "processes it again.";
        }

        return records?.Any(one => one.Damages.Count > 0) == false ? null
            : $"Node {node} keeps a record of the damage of {action} until that has been repaired. You are about to "
                + "confirm the repair: the record is deleted, and is no longer reported.";
    }

    private static BranchId? BranchOf(string? text) => text is null ? null
        : BranchId.TryParse(text, out BranchId? branch) ? branch
        : throw new CommandFailedException(ExitCodes.Usage, $"'{text}' is not a branch ID: write it as show does.");

    private static int Report(CommandContext context, ParseResult parse, string text)
    {
        if (context.WantsJson(parse))
        {
            context.Terminal.Json(new JsonObject { ["accomplished"] = text });
        }
        else
        {
            context.Terminal.Line(text);
        }

        return ExitCodes.Done;
    }
}
