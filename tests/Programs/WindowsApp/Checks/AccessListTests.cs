using System.IO.Pipes;
using System.Security.AccessControl;
using System.Security.Principal;
using Ccr.Os;
using Ccr.Transport;

namespace Ccr.WindowsApp.Checks;

/// <summary>The rights of new files. Wine keeps of a file's list only what a mode of Linux can say.</summary>
public sealed class AccessListTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_key_is_closed_to_others_and_a_certificate_is_not()
    {
        string tls = Path.Combine(_folder, "tls");
        TlsFiles.CreateFolder(tls);
        File.WriteAllText(tls + @"\node.key", "open to all");

        TlsFiles.WriteKey(tls + @"\node.key", "key", group: null);
        TlsFiles.WriteCertificate(tls + @"\node.crt", "certificate");

        Assert.DoesNotContain(Sids.Everybody, RightsIn(new FileInfo(tls + @"\node.key").GetAccessControl()));
        Assert.Contains(Sids.Everybody, RightsIn(new FileInfo(tls + @"\node.crt").GetAccessControl()));
        Assert.Null(TlsFiles.GroupOfKey(tls + @"\node.key"));
    }

    [Fact]
    public void A_group_may_read_a_file_and_use_a_pipe_and_no_more()
    {
        SecurityIdentifier group = new(WellKnownSidType.BuiltinGuestsSid, null);
        FileSecurity file = AccessLists.For<FileSecurity>(_folder + @"\a", group, InheritanceFlags.None);
        using NamedPipeServerStream pipe = NamedPipe.Make($"ccr-{Guid.NewGuid()}", group, true);

        Assert.StartsWith("D:P(A;;FA;;;SY)(A;;FA;;;BA)(A;;FR;;;BG)", TextOf(file)); // P: it inherits nothing
        Assert.Equal(
            "(A;;0x1f019f;;;SY)(A;;0x1f019f;;;BA)(A;;0x12019b;;;BG)", // without 0x4, the right to listen
            TextOf(pipe.GetAccessControl())["D:".Length..]);
    }

    private static string TextOf(ObjectSecurity list) =>
        list.GetSecurityDescriptorSddlForm(AccessControlSections.Access);

    private static IEnumerable<IdentityReference> RightsIn(FileSecurity list) => list
        .GetAccessRules(true, true, typeof(SecurityIdentifier)).Cast<AccessRule>().Select(one => one.IdentityReference);
}
