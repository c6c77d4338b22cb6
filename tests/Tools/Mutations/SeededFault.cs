namespace Ccr.Mutations;

/// <summary>
/// A fault that we put into the source on purpose, to see whether the tests find it. It lives in a file of
/// tests/Tools/Mutations/faults, never in the product's source.
/// </summary>
/// <param name="Name">The switch: the file's name without its ending.</param>
/// <param name="Says">What is wrong with it, in a sentence.</param>
/// <param name="Detector">Who is to find it.</param>
/// <param name="Changes">Where it is put.</param>
internal sealed record SeededFault(string Name, string Says, Detector Detector, IReadOnlyList<Change> Changes)
{
    /// <summary>Selects the seeds of the application simulator that can show it.</summary>
    public string Plan { get; init; } = "";

    /// <summary>The name of its switch in C#.</summary>
    public string Switch => string.Concat(
        Name.Split('-').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));
}

/// <summary>One replacement. The text to find stands exactly once in the file.</summary>
/// <param name="File">Path inside the repository, with slashes.</param>
/// <param name="Find">Lines of the source, their indentation included.</param>
/// <param name="With">What stands there in the seeded build; $mutant is true when the fault is switched on.</param>
internal sealed record Change(string File, string Find, string With);

/// <summary>A layer of the verification that has to find a seeded fault.</summary>
internal enum Detector
{
    /// <summary>The simulator, seed after seed.</summary>
    Simulator,

    /// <summary>The simulator of replicas and their log store.</summary>
    Store,

    /// <summary>The simulator of whole applications on model databases.</summary>
    Application,

    /// <summary>The same simulator with applications that call each other.</summary>
    Services,

    /// <summary>The tests of ARTEMIS's checkpoint server, with a real manager.</summary>
    Artemis,

    /// <summary>The tests in Core/AtomicActions, for what few seeds meet.</summary>
    Core,

    /// <summary>The tests in Storage/LogDamage.</summary>
    LogDamage,

    /// <summary>The tests in Storage/Files.</summary>
    Files,

    /// <summary>The tests of Runtime/Standbys for the waits that few seeds need, with a real server.</summary>
    Standbys,

    /// <summary>The tests of Runtime/Standbys for the losses that few seeds have, with real servers.</summary>
    Proofs,

    /// <summary>The tests of how a sidecar judges its program's response.</summary>
    Judge,

    /// <summary>The tests of the sidecar's sessions, with a model and with a real server.</summary>
    Sessions,
}
