using System.Net.Sockets;
using Ccr.Os;
using Ccr.Transport;

namespace Ccr.Runtime.Tests;

/// <summary>What differs between Linux and the portable code. These tests hold with and without the switch.</summary>
public sealed class PortableCodeTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-portable-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Only_the_code_for_Linux_can_call_the_C_library() => Assert.Equal(
        Platform.IsPortable ? typeof(DllNotFoundException) : null, Record.Exception(() => Libc.geteuid())?.GetType());

    [Fact]
    public void The_product_asks_for_the_system_in_one_place() => Assert.Equal(
        ["Platform.cs"],
        from file in Directory.GetFiles($"{ThisBuild.RepositoryRoot}/src", "*.cs", SearchOption.AllDirectories)
        where !file.Contains("/src/Artemis/", StringComparison.Ordinal) // it has no portable code
            && File.ReadAllText(file).Contains("OperatingSystem.IsLinux", StringComparison.Ordinal)
        select Path.GetFileName(file));

    [Fact]
    public async Task A_file_keeps_its_identity_when_it_is_written_and_a_copy_in_its_place_has_another()
    {
        string file = $"{_folder}/my cart.db";
        await File.WriteAllTextAsync(file, "one");
        string? identity = await FileIdentity.OfAsync(file, default);
        string inode = (await TestProcess.RunAsync("ls", "-i", file)).Output.TrimStart().Split(' ')[0];
        Assert.Equal(
            Platform.IsPortable ? $"portable-1/{inode}/{file}" : $"{inode}/{FileStat.Behind(file)?.BornNs}", identity);

        await File.AppendAllTextAsync(file, "two");
        Assert.Equal(identity, await FileIdentity.OfAsync(file, default));

        File.Copy(file, $"{_folder}/copy");
        File.Move($"{_folder}/copy", file, overwrite: true);
        Assert.NotEqual(identity, await FileIdentity.OfAsync(file, default) ?? identity);

        File.Delete(file);
        Assert.Null(await FileIdentity.OfAsync(file, default));
    }

    [Fact]
    public async Task Another_user_s_directory_is_not_taken_for_this_user_s()
    {
        Assert.True(FolderOwner.IsThisUser(_folder));
        if (Environment.IsPrivilegedProcess)
        {
            await TestProcess.RunAsync("chown", "65534", _folder);
        }

        Assert.False(FolderOwner.IsThisUser(Environment.IsPrivilegedProcess ? _folder : "/"));
    }

    [Fact]
    public void A_socket_is_for_its_owner_alone_and_replaces_no_other_file()
    {
        string path = $"{_folder}/socket";
        File.WriteAllText(path, "data");
        Assert.Throws<IOException>(() => UnixSocketFile.Listen(path, null));
        Assert.Equal("data", File.ReadAllText(path));

        File.Delete(path);
        using Socket socket = UnixSocketFile.Listen(path, null);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, new FileInfo(path).UnixFileMode);
    }

    [Fact]
    public void A_socket_s_path_has_the_limit_of_the_system()
    {
        string longest = "unix:" + new string('a', Platform.IsPortable ? 103 : 107);

        Assert.True(FrameAddress.Parse(longest).IsUnix);
        Assert.Throws<FormatException>(() => FrameAddress.Parse(longest + "a"));
    }

    [Fact]
    public void Rights_that_cannot_be_checked_are_refused() =>
        Assert.Equal(Platform.IsPortable, new AccessOptions { Group = "0", Serve = "65534" }.Complaint() is not null);

    [Fact]
    public async Task With_the_switch_a_program_warns_once_and_a_directory_log_names_the_systems_that_it_needs()
    {
        ProcessResult program = await new TestCommand([.. Worker.Command, $"Ccr:LogFolder={_folder}"])
        {
            Environment = { [Platform.Switch] = "1" },
            Input = "",
        }.RunAsync(expected: null);

        Assert.NotEqual(0, program.ExitCode);
        Assert.Contains("A transaction log in a directory needs Linux or Windows", program.Error);
        Assert.Equal(
            OperatingSystem.IsLinux() ? 1 : 0, program.Error.Split('\n').Count(line => line == Platform.SwitchWarning));
    }
}
