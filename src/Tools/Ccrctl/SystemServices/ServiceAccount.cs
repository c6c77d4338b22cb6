using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Cryptography;
using System.Security.Principal;
using System.Text;

namespace Ccr.Ccrctl.SystemServices;

/// <summary>The account that Windows keeps for a service: it has no password, and an ordinary user's rights.</summary>
internal sealed class ServiceAccount(string service)
{
    public string Name => $@"NT SERVICE\{service}";

    /// <summary>It follows from the name ('sc showsid'), so rights can be given before the service is there.</summary>
    [SuppressMessage("Security", "CA5350", Justification = "Windows defines it so.")]
    public string Sid => "S-1-5-80-" + string.Join('-', MemoryMarshal.Cast<byte, uint>(
        SHA1.HashData(Encoding.Unicode.GetBytes(service.ToUpperInvariant()))).ToArray());

    /// <summary>Gives it rights to a folder, and to what inherits from that.</summary>
    [SupportedOSPlatform("windows")]
    public void Allow(DirectoryInfo folder, FileSystemRights rights)
    {
        DirectorySecurity list = folder.GetAccessControl(AccessControlSections.Access);
        list.AddAccessRule(new FileSystemAccessRule(
            new SecurityIdentifier(Sid), rights, InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit,
            PropagationFlags.None, AccessControlType.Allow));
        folder.SetAccessControl(list);
    }

    /// <summary>Gives it a node's folder, with the log and the keys, which inherit nothing.</summary>
    [SupportedOSPlatform("windows")]
    public void Give(DirectoryInfo data)
    {
        Allow(data, FileSystemRights.FullControl);
        EnumerationOptions all = new() { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };
        foreach (FileSystemInfo entry in data.EnumerateFileSystemInfos("*", all))
        {
            if (entry is DirectoryInfo folder && folder.GetAccessControl().AreAccessRulesProtected)
            {
                Allow(folder, FileSystemRights.FullControl);
            }
            else if (entry is FileInfo file && file.GetAccessControl() is { AreAccessRulesProtected: true } list)
            {
                list.AddAccessRule(new FileSystemAccessRule(
                    new SecurityIdentifier(Sid), FileSystemRights.FullControl, AccessControlType.Allow));
                file.SetAccessControl(list);
            }
        }
    }
}
