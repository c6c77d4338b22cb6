namespace Ccr.TestRunner;

/// <summary>One run of ./ccr test: build, select, install, run and report.</summary>
internal sealed class TestRun(Checkout checkout, Options options)
{
    private readonly CostTable _table = CostTable.Parse(File.ReadLines(checkout.PathOf(CostTable.File)));
    private readonly Areas _areas = new(File.ReadLines(checkout.PathOf(Areas.File)));
    private readonly Preparation _preparation = new(checkout);
    private Rotation? _afterPass;
    private string _commit = "";

    private static string Cache => Path.Combine(
        Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } set
            ? set
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache"),
        "ccr-tests");

    private string Results => Path.Combine(
        checkout.Artifacts,
        options.IsCi ? "test-ci"
        : options.Tiers.Contains(Tier.Long) || options.Slices.Count > 0 ? "test-long"
        : "test");

    private int SliceCount => _table.SliceCount + Platform.SliceCount;

    private string PassedFile => Path.Combine(Results, "passed");

    /// <summary>Returns the exit code.</summary>
    public async Task<int> RunAsync()
    {
        CheckNames();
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

        TestClass[] found =
            [.. suites.SelectMany(suite => Discovery.Of(checkout.Root, suite, checkout.AssemblyOf(suite)))];
        Cost[] rows = [.. found.Select(tests => _table.Of(tests, _areas))];
        List<Cost> all = [.. rows, .. Platform.All.SelectMany(platform => platform.RowsFor(rows, _table.SliceCount))];
        List<Cost> selected = WithoutPassed(options.IsCi ? await SelectForCiAsync(all) : Select(all));
        if (options.Lists)
        {
            Console.WriteLine(string.Join('\n', new CostTable(selected).ToLines()));
            return 0;
        }

        await ExecuteAsync(selected, report);
        if (options.Records)
        {
            _table.Obsolete(found, suites).ForEach(_table.Remove);
            await File.WriteAllLinesAsync(checkout.PathOf(CostTable.File), _table.ToLines());
            report.Problems.AddRange(_table.OverBudget());
        }

        if (report.IsClean && _afterPass is not null)
        {
            await _afterPass.WriteAsync(Cache);
        }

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

    private void CheckNames()
    {
        if (options.Areas.Except(_areas.All).FirstOrDefault() is { } area)
        {
            throw new UsageException($"there is no area '{area}'. The areas are: {string.Join(", ", _areas.All)}.");
        }

        if (options.Slices.Any(slice => slice > SliceCount))
        {
            throw new UsageException($"the slices are 1 to {SliceCount}.");
        }
    }

    private List<Cost> Select(List<Cost> all)
    {
        List<Cost> narrowed =
        [
            .. all.Where(row => options.Groups.Count == 0 || options.Groups.Any(row.Class.IsIn))
                .Where(row => options.Classes.Count == 0 || options.Classes.Contains(row.Class.TypeName.Split('.')[^1]))
                .Where(row => options.Areas.Count == 0 || options.Areas.Contains(row.Area))
                .Where(row => options.Platform is null || row.Class.Platform == options.Platform),
        ];
        List<Cost> selected =
            narrowed.FindAll(row => options.Tiers.Contains(row.Class.Tier) || options.Slices.Contains(row.Slice));
        IEnumerable<string> tiers = narrowed.Select(row => $"--{row.Class.Tier}".ToLowerInvariant()).Distinct();
        return selected.Count > 0 ? selected : throw new UsageException(
            narrowed.Count == 0 ? "no test matches." : $"no test matches. Try {string.Join(" or ", tiers)}.");
    }

    private async Task<List<Cost>> SelectForCiAsync(List<Cost> all)
    {
        Rotation rotation = await Rotation.ReadAsync(checkout, Cache, SliceCount);
        int slice = rotation.Slice;
        if (!options.Lists)
        {
            await rotation.WriteAsync(Cache); // so that a new machine repeats a slice that fails
        }

        CiSelection selection = CiSelection.Of(all, _areas, await rotation.ChangesAsync(checkout), slice);
        Console.WriteLine($"Slice {slice} of {SliceCount} is next. Repeat it with ./ccr test --slice {slice}.");
        string changed = string.Join(", ", selection.ChangedAreas.DefaultIfEmpty("none"));
        Console.WriteLine($"Areas changed since {(rotation.Since is "" ? "the start" : rotation.Since)}: {changed}.");
        if (selection.Deferred.Count > 0)
        {
            Console.WriteLine(
                $"{selection.Deferred.Count} of their long classes do not fit this run, and wait for their slices. "
                + $"They take {selection.Deferred.Sum(row => row.Minutes):0} minutes: ./ccr test --long"
                + string.Concat(selection.Deferred.Select(row => $" --area {row.Area}").Distinct()));
        }

        _afterPass = new Rotation(await checkout.GitAsync("rev-parse", "--short=8", "HEAD"), (slice % SliceCount) + 1);
        return selection.Classes;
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
        await _preparation.InstallAsync(selected);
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
        report.Problems.AddRange(_preparation.Unlisted(result));
        await File.AppendAllLinesAsync(
            PassedFile, result.PassedClasses.Select(row => PassedClasses.LineOf(row.Class, _commit)));
        if (options.Records)
        {
            result.PassedClasses.FindAll(row => row.Class.Platform is null).ForEach(_table.Record);
            await File.WriteAllLinesAsync(checkout.PathOf(CostTable.File), _table.ToLines());
        }
    }
}
