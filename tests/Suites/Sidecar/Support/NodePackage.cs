namespace Ccr.Sidecar.Tests.Support;

/// <summary>Gives a folder's programs the package ccr-client. npm installs its archive once in a run.</summary>
internal static class NodePackage
{
    private static readonly Lazy<Task<string>> Installed = new(InstallOnceAsync);

    public static async Task InstallAsync(ClientFolder folder)
    {
        Directory.CreateDirectory(folder.PathOf("node_modules"));
        await folder.Command("cp", "-R", await Installed.Value, "node_modules").RunAsync();
    }

    /// <summary>Also installs the packages of a manifest, and puts the files of its subfolder at the top.</summary>
    public static async Task InstallWithLibrariesAsync(ClientFolder folder, string subfolder = "")
    {
        foreach (string file in subfolder == "" ? [] : Directory.GetFiles(folder.PathOf(subfolder)))
        {
            File.Copy(file, folder.PathOf(Path.GetFileName(file)), overwrite: true);
        }

        // The application's user may have no access to the checkout, which has the packages.
        await folder.InstallNpmPackagesAsync();
        Directory.Move(folder.PathOf("node_modules"), folder.PathOf("link"));
        await folder.Command("cp", "-R", "link/.", "node_modules").RunAsync();
        await InstallAsync(folder);
    }

    /// <summary>Generates the client for the folder's schema.prisma.</summary>
    public static Task GeneratePrismaClientAsync(ClientFolder folder)
    {
        // Prisma would look for updates, and download a program that only migrations use.
        TestCommand generate = folder.Command("node", "node_modules/.bin/prisma", "generate");
        generate.Environment["CHECKPOINT_DISABLE"] = "1";
        generate.Environment["PRISMA_SCHEMA_ENGINE_BINARY"] = "/bin/true";
        return generate.RunAsync();
    }

    private static async Task<string> InstallOnceAsync()
    {
        string archive = await LanguagePackage.BuildAsync("npm");
        DirectoryInfo target = Directory.CreateTempSubdirectory("ccr-node-");
        AppDomain.CurrentDomain.ProcessExit += (_, _) => target.Delete(recursive: true);
        await TestProcess.RunAsync(
            "npm", "install", "--offline", "--no-audit", "--no-fund", "--prefix", target.FullName, archive);
        return Path.Combine(target.FullName, "node_modules/ccr-client");
    }
}
