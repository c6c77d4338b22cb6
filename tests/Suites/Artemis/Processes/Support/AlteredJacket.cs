namespace Ccr.Artemis.Processes.Support;

/// <summary>Jackets with a seeded fault or an older kernel, from tests/Programs/Artemis.Programs/jackets.</summary>
internal static class AlteredJacket
{
    /// <summary>Returns the library's path. Compiles it first, unless it is up to date.</summary>
    internal static string Make(string name)
    {
        string output = Directory.CreateDirectory(Path.Combine(ThisBuild.Artifacts, "obj", "altered-jackets")).FullName;
        string library = Path.Combine(output, name, "libjacket.so");
        new TestCommand(
            "flock", Path.Combine(output, $"{name}.lock"), "make", "-s", "-C",
            Path.Combine(ThisBuild.RepositoryRoot, "tests/Programs/Artemis.Programs"), $"OUT={output}", library).Run();
        return library;
    }
}
