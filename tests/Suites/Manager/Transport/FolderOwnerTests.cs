using Ccr.Os;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.Transport.Tests;

/// <summary>What root writes in a folder of the services' user locks nobody out.</summary>
public sealed class FolderOwnerTests
{
    private static readonly NodeName Tokyo = NodeName.Parse("tokyo");

    /// <summary>Only root can show it; anybody else's files are his own.</summary>
    [Fact]
    public void Certificates_belong_to_the_owner_of_the_nodes_folder_whoever_makes_them()
    {
        using SocketFolder folder = new();
        OpenToAll(folder.Path);
        string node = Path.Combine(folder.Path, "osaka");
        AnotherUser.Do(() => Directory.CreateDirectory(node));
        TlsFolder tokyo = new(Path.Combine(folder.Path, "tokyo")), osaka = new(Path.Combine(node, "tls"));
        tokyo.Create(Tokyo, group: null, DateTimeOffset.UtcNow);

        osaka.Create(NodeName.Parse("osaka"), group: null, DateTimeOffset.UtcNow);
        osaka.Trust(tokyo.NodeCertificate).Dispose();
        osaka.Renewal.Begin(DateTimeOffset.UtcNow);

        string[] all = Directory.GetFileSystemEntries(node, "*", SearchOption.AllDirectories);
        Assert.Equal(12, all.Length);
        Assert.All(all, one => Assert.Equal(AnotherUser.Id, FileOwner.Of(one).User));
    }

    [Fact]
    public void Who_may_not_write_is_told_whose_the_folder_is_and_how_it_is_given_back()
    {
        using SocketFolder folder = new();
        OpenToAll(folder.Path);
        string node = Path.Combine(folder.Path, "it's");
        AnotherUser.Do(() => Directory.CreateDirectory(node));
        string tls = Directory.CreateDirectory(Path.Combine(node, "tls")).FullName;
        string denial = AnotherUser.Do(() => FolderOwner.Denial(Path.Combine(tls, "trusted", "tokyo.crt")));
        string expected = Environment.IsPrivilegedProcess
            ? $"chown -R {AnotherUser.Id} '{folder.Path}/it'\\''s/tls'"
            : "(chmod u+w)";
        Assert.EndsWith(expected, denial, StringComparison.Ordinal);
    }

    private static void OpenToAll(string folder)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(folder, (UnixFileMode)0x1FF);
        }
    }
}
