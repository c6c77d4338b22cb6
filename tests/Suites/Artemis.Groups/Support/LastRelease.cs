namespace Ccr.Artemis.Groups.Support;

/// <summary>The programs of the last release, which "./ccr soak --layer release" builds.</summary>
internal static class LastRelease
{
    private static string Folder => Environment.GetEnvironmentVariable("CCR_RELEASE_BIN")
        ?? throw new InvalidOperationException("The last release is not built: ./ccr soak --layer release");

    internal static string ProgramOf(string name) => Path.Combine(Folder, name switch
    {
        "manager" => "Ccr.Services.Manager/release/ccr-manager",
        "location" => "Ccr.Services.Location/release/ccr-location",
        _ => "Ccr.Ccrctl/release/ccrctl",
    });
}
