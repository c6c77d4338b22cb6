using System.Diagnostics;
using Ccr.Demo;

namespace Ccr.Artemis.Processes.Support;

/// <summary>A real file system in a sparse file, which everybody may write to. It can fail as a disk does.</summary>
internal sealed class DiskImage : IDisposable
{
    internal const string Needs = "root mkfs.ext4 mkfs.xfs mkfs.btrfs xfs_io fsfreeze";

    private readonly DirectoryInfo _images = Directory.CreateTempSubdirectory("ccr-image");
    private readonly string _kind, _mounted;
    private int _generation;
    private bool _isFrozen;

    internal DiskImage(string kind, string mounted)
    {
        (_kind, _mounted) = (kind, Directory.CreateDirectory(mounted).FullName);
        Run($"truncate -s 1G {Image} && mkfs.{kind} -q {Image}");
        Mount();
        Run($"chown 65534:65534 {_mounted} && chmod 777 {_mounted} && sync -f {_mounted}");
    }

    private string Image => Path.Combine(_images.FullName, $"{_generation}");

    internal void Flush() => Run($"sync -f {_mounted}");

    /// <summary>What was not flushed is gone, and each further access fails. Not for Btrfs.</summary>
    internal void Break() => Run($"xfs_io -x -c shutdown {_mounted}");

    internal void Fill() =>
        Run($"fallocate -l $(($(df -m --output=avail {_mounted} | tail -1) - 100))M {_mounted}/filler");

    /// <summary>While it is frozen, all writes wait.</summary>
    internal void Freeze(bool isFrozen)
    {
        Run($"fsfreeze {(isFrozen ? "-f" : "-u")} {_mounted}");
        _isFrozen = isFrozen;
    }

    /// <summary>Mounts what has reached the disk so far. Kill its users first.</summary>
    internal void LosePower()
    {
        if (_kind != "btrfs")
        {
            Break();
        }

        string before = Image;
        _generation++;
        Run($"cp --sparse=always {before} {Image} && umount -l {_mounted}");
        Mount();
    }

    public void Dispose()
    {
        if (_isFrozen)
        {
            Freeze(false);
        }

        Run($"umount -l {_mounted}");
        _images.Delete(recursive: true);
    }

    private static void Run(string script)
    {
        using Process shell = Shell.Start(["sh", "-c", $"PATH=$PATH:/usr/sbin:/sbin; exec 2>&1; {script}"]);
        string output = shell.StandardOutput.ReadToEnd();
        shell.WaitForExit();
        Assert.True(shell.ExitCode == 0, $"{script}: {output}");
    }

    /// <summary>The file system does not flush by itself for as long as a test takes.</summary>
    private void Mount() => Run($"mount -o loop,{(_kind == "xfs" ? "nouuid" : "commit=300")} {Image} {_mounted}");
}
