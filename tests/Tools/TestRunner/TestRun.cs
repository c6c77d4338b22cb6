namespace Ccr.TestRunner;

/// <summary>One run of ./ccr test: build, select, install, run and report.</summary>
internal sealed class TestRun(Checkout checkout, Options options)
{
    private readonly CostTable _table = CostTable.Parse(File.ReadLines(checkout.PathOf(CostTable.File)));
    private readonly Parts _parts = new(File.ReadLines(checkout.PathOf(Parts.File)));
    private readonly Preparation _preparation = new(checkout);
    private string _commit = "";

    /// <summary>Each part has its own directory, so that it can be resumed after other runs.</summary>
    private string Results => Path.Combine(
        checkout.Artifacts,
        options.Part is { } part ? $"test-{part}" : options.Tiers.Contains(Tier.Long) ? "test-long" : "test");

    /// <summary>A pass with other seeds does not count.</summary>
    private string PassedFile => Path.Combine(Results, options.Seed == 0 ? "passed" : $"passed-{options.Seed}");

    /// <summary>Returns the exit code.</summary>
    public async Task<int> RunAsync()
    {
        if (options.Part is not (null or Parts.Ci) && !_parts.Names.Contains(options.Part))
        {
            throw new UsageException(
                $"there is no part '{options.Part}'. The parts are: {string.Join(", ", _parts.Names)}.");
        }

        Report report = new(Results);
        Console.Write(options.Seed == 0 ? "" : $"Repeat this run with --seed {options.Seed}.\n");
        string[] suites = options.Groups.Count > 0
            ? [.. options.Groups.Select(g => g.Split('/')[0]).Distinct()]
            : SuitesOfClasses() ?? [.. checkout.Suites];
        _commit = await checkout.CommitAsync();
        if (!await _preparation.BuildAsync(suites))
        {
            Console.WriteLine("The build failed.\n0 passed, 1 failed");
            return 1;
        }

        List<TestClass>[] listed = await Task.WhenAll(suites.Select(suite => ListedTest.ClassesAsync(checkout, suite)));
        TestClass[] found = [.. listed.SelectMany(classes => classes)];
        List<Cost> all = Selection.WithRepetitions([.. found.Select(_table.Of)]);
        List<Cost> selected = WithoutPassed(Selection.Of(all, options, _parts));
        if (options.Lists || selected.Exists(row => row.Class.Tier == Tier.Long))
        {
            double longest = selected.Select(row => row.Seconds / 60).DefaultIfEmpty().Max();
            await Console.Error.WriteLineAsync(
                $"{selected.Count} classes take {Math.Max(selected.Sum(row => row.Minutes), longest):0.0} minutes or "
                + $"more on two cores, by {CostTable.File}.");
        }

        if (options.Lists)
        {
            Console.WriteLine(string.Join('\n', new CostTable(selected).ToLines()));
            return 0;
        }

        Console.CancelKeyPress += (_, _) => Console.WriteLine("The run is incomplete. --resume continues it.");
        await ExecuteAsync(selected, report);
        if (options.Records)
        {
            _table.Obsolete(found, suites).ForEach(_table.Remove);
            await File.WriteAllLinesAsync(checkout.PathOf(CostTable.File), _table.ToLines());
        }

        report.Problems.AddRange(_table.OverBudget(_parts, found));
        return report.End();
    }

    /// <summary>The suites that have a file for the classes of --class. Null if one of them has none.</summary>
    private string[]? SuitesOfClasses()
    {
        string[][] each = [.. options.Classes.Select(name => checkout.Suites.Where(suite => Directory.EnumerateFiles(
            Path.Combine(checkout.Root, "tests", "Suites", suite), $"{name}.cs", SearchOption.AllDirectories).Any())
            .ToArray())];
        return each is [] || each.Any(suites => suites is []) ? null : [.. each.SelectMany(one => one).Distinct()];
    }

    private List<Cost> WithoutPassed(List<Cost> selected)
    {
        if (!options.Resumes || !File.Exists(PassedFile))
        {
            return selected;
        }

        PassedClasses passed = new(File.ReadLines(PassedFile));
        Console.WriteLine(passed.Describe(selected));
        return selected.FindAll(row => !passed.Has(row.Class));
    }

    private async Task ExecuteAsync(List<Cost> selected, Report report)
    {
        if (!options.Resumes && Directory.Exists(Results))
        {
            Directory.Delete(Results, recursive: true);
        }

        Directory.CreateDirectory(Results);
        await _preparation.InstallAsync(selected, _parts);
        foreach (Platform failed in await _preparation.SetUpPlatformsAsync(selected))
        {
            int classes = selected.RemoveAll(row => row.Class.Platform == failed);
            report.Problems.Add($"{failed.Script} has failed, so {classes} classes did not run.");
        }

        JobProcess process = new(checkout, Results, options.Seed, await _preparation.PrecompileAsync(selected));
        int cores = Environment.ProcessorCount;
        Scheduler scheduler = new(Job.Of(selected, cores), cores, options.Jobs);
        IdleMeter idle = new();
        List<Task<JobResult>> running = [];
        Report.Begin();
        while (!scheduler.IsDone)
        {
            while (scheduler.Take(idle.Measure()) is { } job)
            {
                running.Add(process.RunAsync(job));
            }

            Task any = Task.WhenAny(running);
            await any.WaitAsync(IdleMeter.Interval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (Task<JobResult> ended in running.FindAll(task => task.IsCompleted))
            {
                running.Remove(ended);
                JobResult result = await ended;
                scheduler.Finish(result.Job);
                await FinishAsync(result, report);
            }
        }
    }

    /// <summary>Saves a job's results at once, so that a run which is stopped can be resumed.</summary>
    private async Task FinishAsync(JobResult result, Report report)
    {
        report.Add(result);
        report.Problems.AddRange(_preparation.Unlisted(result, _parts));
        await File.AppendAllLinesAsync(
            PassedFile, result.PassedClasses.Select(row => PassedClasses.LineOf(row.Class, _commit)));
        if (options.Records)
        {
            result.PassedClasses.FindAll(row => row.Class.Platform is null).ForEach(_table.Record);
            await File.WriteAllLinesAsync(checkout.PathOf(CostTable.File), _table.ToLines());
        }
    }
}
