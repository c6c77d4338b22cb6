namespace Ccr.Ccrctl.Tests;

/// <content>Directories of the file Server outside the node's own.</content>
public sealed partial class ServiceTests
{
    [Theory]
    [InlineData("/srv/shared/root")]
    [InlineData("/srv/tokyo/root")]
    public async Task The_directories_of_the_file_Server_are_created_and_only_its_unit_needs_them(string root)
    {
        await File.WriteAllTextAsync(_root + "/mine.json", $$"""
            { "Node": "tokyo", "Data": "/srv/tokyo", "Files": { "Root": "{{root}}", "State": "/mnt/state" } }
            """);
        await InstallAsync("--config", _root + "/mine.json");
        await InstallAsync(); // before the first start

        string user = File.ReadAllLines(_root + "/etc/passwd").Single().Split(':')[2];
        Assert.Equal((0, $"{user}\n{user}"), await AskAsync("stat", "-c", "%u", _root + root, _root + "/mnt/state"));
        foreach (string name in Names)
        {
            string unit = await File.ReadAllTextAsync($"{_root}{Units}/{name}.service");
            Assert.Contains("ReadWritePaths=/srv/tokyo\n", unit, StringComparison.Ordinal);
            Assert.All(
                [root, "/mnt/state"],
                path => Assert.Equal(name == "ccr-files", unit.Contains(path, StringComparison.Ordinal)));
        }
    }
}
