using System.Diagnostics;
using System.Globalization;
using Microsoft.Win32.SafeHandles;

namespace Ccr.TestRunner;

/// <summary>Runs jobs. Each leaves NAME.log, NAME.xml, NAME.costs and NAME.needs in the results.</summary>
internal sealed class JobProcess(Checkout checkout, string results, int seed, bool hasPrecompiled)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(60);

    /// <summary>The first two mostly compute. The others inspect or ship the assemblies as they were built.</summary>
    private static readonly string[] UnprecompiledSuites = ["Core", "Simulation", "EfCore", "Packaging", "Style"];

    /// <summary>A shell makes its background jobs ignore these signals. Only GNU's env has the option.</summary>
    private static readonly string[] DefaultSignals = ["env", "--default-signal=INT,QUIT"];

    public static bool GainsFromPrecompiling(TestClass tests) => !UnprecompiledSuites.Contains(tests.Suite);

    public async Task<JobResult> RunAsync(Job job)
    {
        string files = Path.Combine(results, job.Name);
        Array.ForEach([".xml", ".costs", ".needs"], ending => File.Delete(files + ending));

        string[] words =
        [
            .. OperatingSystem.IsLinux() ? DefaultSignals : [],
            .. job.First.Platform is { } platform ? [checkout.PathOf(platform.Script)] : Array.Empty<string>(),
            "dotnet", checkout.AssemblyOf(job.First.Suite, BuildOf(job.First)), "-noColor", "-noAutoReporters",
            "-filterVSTest", string.Join('|', job.Classes.Select(row => $"({row.Class.Filter})")),
            "-result-xml", files + ".xml",
        ];

        // A pipe would reach the programs under test. That changes their checkpoints, and daemons keep it open.
        using SafeFileHandle nothing = File.OpenNullHandle();
        using SafeFileHandle log =
            File.OpenHandle(files + ".log", FileMode.Create, FileAccess.Write, FileShare.ReadWrite);
        ProcessStartInfo start = new(words[0], words[1..])
        {
            StandardInputHandle = nothing,
            StandardOutputHandle = log,
            StandardErrorHandle = log,
            InheritedHandles = [],
        };
        SetEnvironment(start.Environment, job, files);
        using ServerDirectory servers = new();
        start.Environment["CCR_TEST_SERVER_DIRECTORY"] = servers.Path;
        Stopwatch watch = Stopwatch.StartNew();
        using Process process = Process.Start(start)!;
        Task exited = process.WaitForExitAsync();
        await exited.WaitAsync(Limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!exited.IsCompleted)
        {
            process.Kill(entireProcessTree: true);
            await exited;
        }

        return JobResult.Read(job, files, process.ExitCode, watch.Elapsed);
    }

    private string BuildOf(TestClass tests) => hasPrecompiled && GainsFromPrecompiling(tests) ? "precompiled" : "bin";

    private void SetEnvironment(IDictionary<string, string?> variables, Job job, string files)
    {
        variables["CCR_TEST_SEED"] = seed.ToString(CultureInfo.InvariantCulture);
        variables["CCR_TEST_SERVERS"] = job.First.UsesConda ? "conda" : "";
        variables["CCR_TEST_COSTS"] = files + ".costs";
        variables["CCR_TEST_NEEDS"] = files + ".needs";
        variables["CCR_EVIDENCE"] = Path.Combine(results, "evidence", job.Name);

        // Most processes of the tests live for seconds, so the runtime spends less on compiling.
        variables["DOTNET_EnableWriteXorExecute"] = "0";
        if (job.First.Suite != "Simulation")
        {
            variables["DOTNET_TieredPGO"] = "0";
            variables["DOTNET_TC_CallCountThreshold"] = "2000"; // hexadecimal
        }

        if (!job.KeepsRuntimeDefaults)
        {
            variables["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0"; // spinning takes cores from other jobs
        }
    }
}
