using System.Globalization;
using System.Net.Sockets;
using Ccr.Os;
using Ccr.TestSupport;

namespace Ccr.Transport.Tests;

/// <summary>What the system is told and asked: groups of sockets and folders, and who is at the other end.</summary>
[Needs("Linux")]
public sealed class SocketGroupTests
{
    private const UnixFileMode OfOwner =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>This process's groups, the effective one first, as the kernel shows them elsewhere.</summary>
    private static int[] OwnGroups => [Ids("Gid:")[1], .. Ids("Groups:")];

    [Fact]
    public async Task A_socket_with_a_group_is_0660_and_its_folder_lets_the_group_pass_and_no_more()
    {
        using SocketFolder folder = new();
        FrameListenerOptions options = new() { GroupId = OwnGroups[^1] };
        await using FrameListener listener = FrameListener.Start(folder.Address, new RecordingSink(), options);

        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite,
            ModeOf(folder.Socket));
        Assert.Equal(OfOwner | UnixFileMode.GroupExecute, ModeOf(folder.Path));
        Assert.Equal(OwnGroups[^1], FileOwner.Of(folder.Socket).Group);
        Assert.Equal(OwnGroups[^1], FileOwner.Of(folder.Path).Group);
    }

    [Fact]
    public void A_folder_that_is_open_to_another_group_is_not_taken_from_it()
    {
        using SocketFolder folder = new();
        SetMode(folder.Path, OfOwner | UnixFileMode.GroupRead | UnixFileMode.GroupExecute);
        IOException refused = Assert.Throws<IOException>(() => FrameListener.Start(
            folder.Address, new RecordingSink(), new FrameListenerOptions { GroupId = 654_321 }));
        Assert.Contains("cannot be opened to 654321", refused.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(folder.Socket));
    }

    [Fact]
    public async Task The_kernel_tells_the_groups_of_whoever_connects()
    {
        using SocketFolder folder = new();
        RecordingSink server = new();
        await using FrameListener listener = FrameListener.Start(folder.Address, server);
        await using FramedConnection client = FramedConnection.Start(
            await FrameDialer.ConnectAsync(folder.Address, CancellationToken.None), new RecordingSink());
        FramedConnection accepted = await server.Opened.Task.WaitAsync(Wait.Limit);

        Assert.Equal(OwnGroups.Order(), accepted.PeerGroupIds().Order());
    }

    [Fact]
    public async Task Who_may_not_pass_the_folder_is_told_so_and_not_that_there_is_no_socket()
    {
        using SocketFolder folder = new();
        await using FrameListener listener = FrameListener.Start(folder.Address, new RecordingSink());
        SetMode(folder.Path, UnixFileMode.None);

        Task<Socket> connecting = AnotherUser.Do(
            () => FrameDialer.ConnectAsync(folder.Address, CancellationToken.None));

        IOException refused = await Assert.ThrowsAsync<IOException>(() => connecting);
        SetMode(folder.Path, OfOwner);
        Assert.Contains($"may not enter the directory '{folder.Path}'", refused.Message, StringComparison.Ordinal);
        Assert.Contains("Access:Group", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Names_and_numbers_of_users_and_groups()
    {
        Assert.Equal((0, 0), (Accounts.UserId("root"), Accounts.GroupId("root")));
        Assert.Equal(("root", "root"), (Accounts.NameOfUser(0), Accounts.NameOfGroup(0)));
        Assert.Equal((654_321, 654_321), (Accounts.UserId("654321"), Accounts.GroupId("654321")));
        Assert.Equal(("654321", "654321"), (Accounts.NameOfUser(654_321), Accounts.NameOfGroup(654_321)));
        Assert.Null(Accounts.UserId("no-such-user"));
        Assert.Null(Accounts.GroupId("no-such-group"));
    }

    private static void SetMode(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, mode);
        }
    }

    private static UnixFileMode ModeOf(string path) =>
        OperatingSystem.IsWindows() ? UnixFileMode.None : File.GetUnixFileMode(path);

    private static int[] Ids(string line) => [.. File.ReadLines("/proc/self/status")
        .Single(one => one.StartsWith(line, StringComparison.Ordinal))[line.Length..]
        .Split((char[])['\t', ' '], StringSplitOptions.RemoveEmptyEntries)
        .Select(id => int.Parse(id, CultureInfo.InvariantCulture))];
}
