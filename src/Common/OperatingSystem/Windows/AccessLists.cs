using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace Ccr.Os;

/// <summary>
/// What stands for the modes of Linux: lists that inherit nothing, and name this user, the system and administrators.
/// What an administrator makes is also for the users who have all rights to its folder, such as a node's service.
/// </summary>
[SupportedOSPlatform("windows")]
internal static class AccessLists
{
    private const InheritanceFlags AllBelow = InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit;

    /// <summary>Makes a folder where there is none; what is made in it has the same rights.</summary>
    /// <param name="path">The folder.</param>
    /// <param name="readers">May read it too.</param>
    internal static void MakeFolder(string path, SecurityIdentifier? readers = null)
    {
        if (!Directory.Exists(path))
        {
            For<DirectorySecurity>(path, readers, AllBelow).CreateDirectory(path);
        }
    }

    /// <summary>
    /// Closes an empty folder whose rights nobody has chosen: below the root of a drive it inherits that all may write.
    /// </summary>
    internal static void CloseUnused(string path)
    {
        DirectoryInfo folder = new(path);
        try
        {
            if (!folder.EnumerateFileSystemInfos().Any() && Grants(folder).All(rule => rule.IsInherited))
            {
                folder.SetAccessControl(For<DirectorySecurity>(path, null, AllBelow));
            }
        }
        catch (UnauthorizedAccessException)
        {
            // It is another user's, whose choice counts.
        }
    }

    /// <summary>Makes a file in the place of an older one, which would keep its own rights.</summary>
    /// <param name="path">The file.</param>
    /// <param name="readers">May read it too.</param>
    internal static FileStream MakeFile(string path, SecurityIdentifier? readers = null)
    {
        File.Delete(path);
        return new FileInfo(path).Create(
            FileMode.CreateNew, FileSystemRights.Read | FileSystemRights.Write | FileSystemRights.Synchronize,
            FileShare.Read, bufferSize: 1, FileOptions.None, For<FileSecurity>(path, readers, InheritanceFlags.None));
    }

    /// <summary>The readers with which a file was made.</summary>
    internal static SecurityIdentifier? ReadersOf(string path) => (SecurityIdentifier?)Grants(new FileInfo(path))
        .FirstOrDefault(rule => !rule.IsInherited && !rule.FileSystemRights.HasFlag(FileSystemRights.WriteData))
        ?.IdentityReference;

    /// <summary>The list for what is to be made at a path.</summary>
    internal static TList For<TList>(string path, SecurityIdentifier? readers, InheritanceFlags below)
        where TList : FileSystemSecurity, new()
    {
        TList list = new();
        list.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        foreach (SecurityIdentifier one in OwnersOf(path).Append(Sids.LocalSystem).Append(Sids.Administrators))
        {
            Allow(one, FileSystemRights.FullControl);
        }

        if (readers is not null)
        {
            Allow(readers, FileSystemRights.Read);
        }

        return list;

        void Allow(SecurityIdentifier who, FileSystemRights what) => list.AddAccessRule(
            new FileSystemAccessRule(who, what, below, PropagationFlags.None, AccessControlType.Allow));
    }

    private static IEnumerable<SecurityIdentifier> OwnersOf(string path)
    {
        if (WindowsUser.Own.Id != 0)
        {
            return [WindowsUser.Own.Account];
        }

        DirectoryInfo? above = new DirectoryInfo(path).Parent;
        while (above is { Exists: false })
        {
            above = above.Parent;
        }

        return above is null ? [] : Grants(above)
            .Where(rule => rule.FileSystemRights.HasFlag(FileSystemRights.FullControl))
            .Select(rule => (SecurityIdentifier)rule.IdentityReference).Where(Sids.IsUser);
    }

    private static IEnumerable<FileSystemAccessRule> Grants(FileSystemInfo one)
    {
        FileSystemSecurity list = one is DirectoryInfo
            ? new DirectorySecurity(one.FullName, AccessControlSections.Access)
            : new FileSecurity(one.FullName, AccessControlSections.Access);
        return list.GetAccessRules(includeExplicit: true, includeInherited: true, typeof(SecurityIdentifier))
            .Cast<FileSystemAccessRule>().Where(rule => rule.AccessControlType == AccessControlType.Allow);
    }
}
