using Ccr.Sidecar.Tests.Support;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>Debian 13's Ruby and PHP, with their frameworks, in the system that eng/debian-root.sh makes.</summary>
internal static class DebianRoot
{
    public const string Programs = "root mmdebstrap gem zip git";

    /// <summary>Runs a command in that system. It is a copy, as nobody may have no access to the checkout.</summary>
    public const string Enter = "./debian-root.sh";

    /// <summary>Makes the system, unless it is there, and lets the stage's folder enter it.</summary>
    public static async Task PrepareAsync(ClientFolder folder)
    {
        File.Copy(Path.Combine(ThisBuild.RepositoryRoot, "eng", Enter), folder.PathOf(Enter));
        await (folder.Command("bash", Enter) with { Limit = TimeSpan.FromMinutes(20) }).RunAsync();
    }

    /// <summary>Runs a shell's script in that system, as the application's user.</summary>
    public static async Task<string> RunAsync(Stage stage, string script) =>
        (await (await stage.UnprivilegedAsync("env", Enter, "bash", "-ec", script)).RunAsync()).Output;

    public static async Task InstallGemAsync(Stage stage)
    {
        await PrepareAsync(stage.Folder);
        File.Copy(await LanguagePackage.BuildAsync("gem"), stage.Folder.PathOf("ccr-client.gem"));
        await RunAsync(stage, "gem install --local --user-install --no-document ccr-client.gem");
    }

    /// <summary>Laravel itself comes from Debian, so the application's manifest says that it has it.</summary>
    public static async Task InstallComposerPackageAsync(Stage stage)
    {
        await PrepareAsync(stage.Folder);
        string archives = Directory.CreateDirectory(stage.Folder.PathOf("archives")).FullName;
        File.Copy(await LanguagePackage.BuildAsync("composer"), Path.Combine(archives, "ccr-client.zip"));
        await RunAsync(stage, """
            echo '{"replace": {"laravel/framework": "10.48.29"}, "repositories": {"packagist.org": false}}' \
              >composer.json
            composer config repositories.ccr artifact archives
            composer require --no-interaction --no-audit ccr/client
            """);
    }

    public static string[] Puma(Stage stage, params string[] more) =>
        ["env", Enter, "puma", "-e", "production", "-b", $"tcp://127.0.0.1:{stage.Port}", .. more];

    /// <summary>PHP's own server has one worker.</summary>
    public static string[] Laravel(Stage stage)
    {
        Directory.CreateDirectory(stage.Folder.PathOf("bootstrap/cache"));
        return ["env", Enter, "php", "-S", $"127.0.0.1:{stage.Port}", "laravel_app.php"];
    }
}
