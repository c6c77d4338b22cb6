using static Ccr.DatabaseConformance.Application;
using static Ccr.DatabaseConformance.Testbed;

namespace Ccr.DatabaseConformance;

/// <summary>The parts of the suite. All but the first inject their fault at each step of a commit.</summary>
internal enum Part
{
    /// <summary>Commits, rollbacks, and statements that end the transaction.</summary>
    Statements,

    /// <summary>A request or a reply is lost with its connection. The reply to COMMIT is one of them.</summary>
    LostMessage,

    /// <summary>The application loses its connection, and the server gets the request seconds later.</summary>
    LateRequest,

    KillApplication,

    KillServer,
}

/// <summary>Checks that a one-phase database and a prepared one always have the same outcome.</summary>
internal sealed class Suite(Testbed bed, Action<string> report)
{
    /// <summary>Long enough for Ccr to ask for the outcome while it cannot be known.</summary>
    private static readonly TimeSpan FaultDuration = TimeSpan.FromSeconds(2);

    public int Passed { get; private set; }

    public int Failures { get; private set; }

    public List<Part> NotRun { get; } = [];

    public async Task RunAsync(IEnumerable<Part> parts)
    {
        await bed.CreateTablesAsync();
        List<Step> steps = [];
        await CheckAsync("commit, opened first", () => EndAsync("commit", [.. bed.Databases.Reverse()]));
        await CheckAsync("commit, opened last", async () => $"{(steps = await FindStepsAsync()).Count} steps");
        if (Failures > 0)
        {
            NotRun.AddRange(parts);
            return;
        }

        foreach (Part part in parts)
        {
            if (part == Part.KillServer && (bed.Target.CrashServer is null || bed.Proxy is null))
            {
                NotRun.Add(part);
                report($"not run  {part}: {(bed.Proxy is null ? "the database has no server" : "it needs --crash")}");
                continue;
            }

            await (part == Part.Statements ? StatementsAsync() : FaultsAsync(part, steps));
        }
    }

    private static string Outcome(bool committed) => committed ? "committed" : "rolled back";

    private async Task StatementsAsync()
    {
        await CheckAsync("rollback", () => EndAsync("rollback", bed.Databases));
        await CheckAsync("commit without the partner", () => EndAsync("commit", bed.Databases[1..]));
        await CheckAsync("work after a duplicate key", () => ContinueAfterAsync("{0}", mustRollBack: false));
        await CheckAsync("work after ROLLBACK", () => ContinueAfterAsync("ROLLBACK", mustRollBack: false));
        foreach (string sql in bed.Engine.Rollbacks)
        {
            await CheckAsync($"work after {sql}", () => ContinueAfterAsync(sql, mustRollBack: true));
        }

        await CheckAsync("the application's own COMMIT", OwnCommitAsync);
    }

    private async Task<string> EndAsync(string end, string[] databases)
    {
        string key = await bed.WorkAsync(databases);
        Require(await bed.AskAsync(end) == Done, $"The {end} failed.");
        return Outcome(await bed.VerifyAsync(key, end == "commit" ? Done : Failed, databases));
    }

    /// <summary>Only the steps that every commit has. Others belong to the next user of a pooled connection.</summary>
    private async Task<List<Step>> FindStepsAsync()
    {
        List<Step>? common = null;
        for (int round = 0; round < 3; round++)
        {
            string key = await bed.WorkAsync(bed.Databases);
            _ = bed.Steps.Start(wanted: null);
            Require(await bed.AskAsync("commit") == Done, "The commit failed.");
            await bed.VerifyAsync(key, Done, bed.Databases);
            List<Step> seen = bed.Steps.Stop();
            common = [.. seen.Intersect(common ?? seen)];
        }

        Require(
            common!.Exists(step => step.Database == Tested) && common.Exists(step => step.Database == Partner),
            "The suite sees no step of a database. Connect by TCP, without redirection or compression.");
        return common;
    }

    private async Task<string> ContinueAfterAsync(string sql, bool mustRollBack)
    {
        string key = await bed.WorkAsync(bed.Databases), later = NewKey();
        await bed.AskAsync($"{Tested} {sql.Replace("{0}", Insert(key), StringComparison.Ordinal)}");
        await bed.AskAsync($"{Tested} {Insert(later)}");
        bool committed = await bed.VerifyAsync(key, await bed.AskAsync("commit"), bed.Databases);
        Require(await bed.HasAsync(Tested, later) == committed, "The next statement ran outside the transaction.");
        Require(!(committed && mustRollBack), "The statement did not end the transaction.");
        return Outcome(committed);
    }

    /// <summary>Ccr must report neither a commit nor a rollback that did not happen.</summary>
    private async Task<string> OwnCommitAsync()
    {
        string key = await bed.WorkAsync(bed.Databases);
        await bed.AskAsync($"{Tested} COMMIT");
        string answer = await bed.AskAsync("commit");
        bool committed = await bed.VerifyAsync(key, answer, answer == InDoubt ? [Tested] : bed.Databases);
        return answer == InDoubt ? "reported as possible damage" : Outcome(committed);
    }

    private async Task FaultsAsync(Part part, List<Step> steps)
    {
        HashSet<bool> outcomes = [];
        foreach (Step step in steps.Where(step => part switch
        {
            Part.LostMessage or Part.LateRequest when step.Database == Tested && bed.Proxy is null => false,
            Part.LateRequest => step.IsRequest,
            _ => true,
        }))
        {
            await CheckAsync($"{part} at {step}", async () =>
            {
                (string key, string answer) = await CommitWithFaultAsync(part, step);
                bool committed = await bed.VerifyAsync(key, answer, bed.Databases);
                Require(committed || step != steps[^1], "A fault at the last step has undone the commit.");
                outcomes.Add(committed);
                return Outcome(committed) + (answer == InDoubt ? ", by recovery" : "");
            });
        }

        await CheckAsync($"commit after {part}", () =>
        {
            Require(outcomes.Count == 2, "The faults did not fall both before and after the decision.");
            return EndAsync("commit", bed.Databases);
        });
    }

    private async Task<(string Key, string Answer)> CommitWithFaultAsync(Part part, Step step)
    {
        if (part == Part.KillApplication)
        {
            await EndAsync("commit", bed.Databases); // the first commit of a process has more steps
        }

        string key = await bed.WorkAsync(bed.Databases);
        Task<HeldStep> holding = bed.Steps.Start(step);
        Task<string> answer = bed.AskAsync("commit");
        await Task.WhenAny(holding, answer);
        HeldStep held = await holding.WaitAsync(Testbed.Timeout / 4); // a rollback or cleanup may follow the answer
        try
        {
            switch (part)
            {
                case Part.KillApplication:
                    bed.KillApplication();
                    break;
                case Part.LateRequest:
                    held.DisconnectClient();
                    await Task.Delay(FaultDuration);
                    held.Delivers.SetResult(true);
                    await Task.Delay(FaultDuration / 4);
                    break;
                case Part.KillServer:
                    bed.Proxy?.Refuses = true;
                    await bed.Target.CrashServer!();
                    bed.Proxy?.Disconnect(reset: true);
                    held.Delivers.SetResult(step.Database != Tested);
                    await Task.WhenAny(answer, Task.Delay(FaultDuration));
                    await EventuallyAsync("the server is back", () => bed.HasTableAsync(Tested));
                    break;
                default:
                    break;
            }
        }
        finally
        {
            held.Delivers.TrySetResult(false);
            bed.Proxy?.Refuses = false;
        }

        await bed.EnsureApplicationAsync();
        return (key, await answer);
    }

    private async Task CheckAsync(string name, Func<Task<string>> check)
    {
        bed.Steps.Stop();
        bed.Log.Clear();
        try
        {
            await bed.EnsureApplicationAsync();
            report($"passed   {name}: {await check()}");
            Passed++;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Failures++;
            bed.KillApplication();
            report(string.Join("\n         ", [$"FAILED   {name}: {e.Message}", .. bed.Log.Distinct().Take(20)]));
        }
    }
}
