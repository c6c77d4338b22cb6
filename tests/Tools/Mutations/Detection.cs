using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Ccr.Mutations;

/// <summary>The result for one fault.</summary>
/// <param name="Fault">The fault.</param>
/// <param name="Found">A detector failed while it was switched on.</param>
/// <param name="Seconds">How long it took.</param>
/// <param name="By">
/// The seed or the test that found it, in a line. If nothing did, why the detector ended abnormally.
/// </param>
internal sealed record Catch(SeededFault Fault, bool Found, double Seconds, string By);

/// <summary>
/// Runs a detector of the seeded build with one fault switched on, until it fails or its time is over. A control
/// without a fault has to pass, or a failure would prove nothing.
/// </summary>
internal sealed partial class Detection(SeededTree tree, int seeds, int limitSeconds)
{
    private const int ApplicationControlSeeds = 60;

    /// <summary>The exit code of a suite that -stopOnFail has ended: the low byte of 0xC000013A.</summary>
    private const int StoppedAtFailure = 0x3A;

    /// <summary>Tests one fault.</summary>
    public async Task<Catch> ForAsync(SeededFault fault, CancellationToken cancellation)
    {
        Stopwatch watch = Stopwatch.StartNew();
        (int code, string said) = await RunAsync(Arguments(fault.Detector, fault), fault.Name, cancellation);
        string by = code switch
        {
            0 => "",
            1 => Verdict(said),
            _ => $"the detector ended with {code}: {Verdict(said)}",
        };
        bool isFound = code == 1
            && (fault.Detector is not (Detector.Application or Detector.Services)
                || await IsDueToFaultAsync(fault.Detector, by, cancellation));
        by += code == 1 && !isFound ? " That is a crash, or the seed fails without this fault too." : "";
        return new Catch(fault, isFound, watch.Elapsed.TotalSeconds, by);
    }

    /// <summary>Runs a detector with no fault; null when it passes, else what it said.</summary>
    public async Task<string?> ControlAsync(Detector detector, CancellationToken cancellation)
    {
        (int code, string said) = await RunAsync(Arguments(detector, null), "", cancellation);
        return code == 0 ? null : Verdict(said);
    }

    // The first line that names a failure.
    internal static string Verdict(string said)
    {
        string[] lines = said.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        string? line = lines.FirstOrDefault(l => l.StartsWith("seed ", StringComparison.Ordinal) && l.Contains(": "))
            ?? lines.Zip(lines.Skip(1)).Where(pair => pair.First.EndsWith(" [FAIL]", StringComparison.Ordinal))
                .Select(pair => $"Failed {pair.First[..^" [FAIL]".Length]}: {pair.Second}").FirstOrDefault()
            ?? lines.LastOrDefault();
        return line ?? "it said nothing";
    }

    /// <summary>A rule has a name of one word. "Model" is a statement that the simulator does not know.</summary>
    [GeneratedRegex(@"^seed (\d+): (?!Model:)([A-Z][a-z]+): ")]
    private static partial Regex BrokenRule();

    /// <summary>A crash proves nothing. Nor does a seed outside the control that also fails without a fault.</summary>
    private async Task<bool> IsDueToFaultAsync(Detector detector, string verdict, CancellationToken cancellation) =>
        BrokenRule().Match(verdict) is { Success: true, Groups: [_, { Value: var seed }, _] }
        && (int.Parse(seed, CultureInfo.InvariantCulture) <= ApplicationControlSeeds
            || (await RunAsync([.. Applications(detector), seed], "", cancellation)).Code == 0);

    private async Task<(int Code, string Said)> RunAsync(
        string[] arguments, string mutant, CancellationToken cancellation)
    {
        ProcessStartInfo start = new("dotnet") { RedirectStandardOutput = true, RedirectStandardError = true };
        foreach (string argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        start.Environment[SeededTree.Variable] = mutant;
        start.Environment.Remove("CCR_EVIDENCE");
        start.Environment["DOTNET_TieredPGO"] = "0"; // most runs are too short to gain from it
        using Process process = Process.Start(start)!;
        Task<string> output = process.StandardOutput.ReadToEndAsync(cancellation);
        Task<string> errors = process.StandardError.ReadToEndAsync(cancellation);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(TimeSpan.FromSeconds(limitSeconds));
        try
        {
            await process.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync(cancellation);
            return (-1, $"not ended after {limitSeconds} s");
        }

        return (process.ExitCode == StoppedAtFailure ? 1 : process.ExitCode, await output + await errors);
    }

    private string[] Arguments(Detector detector, SeededFault? fault) => detector switch
    {
        Detector.Simulator => [Program("Ccr.Simulation"), $"1..{seeds}", "--jobs", "1", "--until-failure"],
        Detector.Store => [Program("Ccr.Simulation"), "1..10", "--store", "--until-failure"],
        Detector.Application or Detector.Services =>
        [
            .. Applications(detector), $"1..{(fault is null ? ApplicationControlSeeds : 10 * seeds)}",
            "--jobs", fault is null ? "2" : "1", "--until-failure", "--plan", fault?.Plan ?? "",
        ],
        Detector.Artemis => Tests("Artemis", "Ccr.Artemis.Tests.ServerTests"),
        Detector.Standbys => Tests("Runtime", "ReaderWaitTests"),
        Detector.Proofs => Tests("Runtime", "One_sale_without_the_standby|hold_each_others_proofs"),
        Detector.Judge => Tests("Sidecar", "Ccr.Sidecar.Tests.Services.JudgeTests"),
        Detector.Sessions => Tests("Sidecar", "Seeded|Differential|AdvisoryLock"),
        Detector.Core => Tests("Core", "Ccr.AtomicActions.Tests.|Ccr.Core.Tests.AtomicActions."),
        Detector.Files => Tests("Storage", "Ccr.Resources.Files.Tests."),
        _ => Tests("Storage", ".Damage."),
    };

    private string[] Tests(string suite, string filter) =>
        [Program($"Ccr.{suite}.Tests"), "-filterVSTest", filter, "-stopOnFail", "-noColor", "-noAutoReporters"];

    private string[] Applications(Detector detector) =>
        [Program("Ccr.ApplicationSimulation"), .. detector == Detector.Services ? ["--services"] : (string[])[]];

    private string Program(string name) => Path.Combine(tree.Binaries, name, "release", name + ".dll");
}
