namespace Ccr.Resources.Files.Tests.Support;

/// <summary>Twelve MiB of ext4 in a file, mounted.</summary>
internal sealed class SmallDisk : IDisposable
{
    private const int Octets = 12 << 20;
    private readonly string _image;

    private SmallDisk(string image, string folder)
    {
        _image = image;
        Folder = folder;
    }

    internal string Folder { get; }

    internal bool IsMounted { get; private set; }

    /// <summary>Mounts an empty disk, or one with what <see cref="Durable"/> has returned.</summary>
    internal static SmallDisk Mount(byte[]? content = null)
    {
        SmallDisk disk = new(Path.GetTempFileName(), Directory.CreateTempSubdirectory("ccr-disk-").FullName);
        File.WriteAllBytes(disk._image, content ?? new byte[Octets]);
        disk.IsMounted = (content is not null || Run("mkfs.ext4", "-q", "-F", disk._image))
            && Run("mount", "-o", "loop,commit=600", disk._image, disk.Folder);
        if (disk.IsMounted)
        {
            return disk;
        }

        disk.Dispose();
        throw new MissingPrerequisiteException("a loop device", "sudo modprobe loop");
    }

    /// <summary>What a power failure would leave now: the device without the file system's cache.</summary>
    internal byte[] Durable() => File.ReadAllBytes(_image);

    internal void Flush() => Assert.True(Run("sync", "-f", Folder));

    internal void Fill()
    {
        using FileStream rest = File.Create(Path.Combine(Folder, "rest"), bufferSize: 0);
        byte[] block = new byte[4_096];
        Action untilFull = () =>
        {
            while (rest.Length < Octets)
            {
                rest.Write(block);
            }
        };
        Assert.Throws<IOException>(untilFull);
    }

    public void Dispose()
    {
        if (IsMounted)
        {
            Run("umount", Folder);
        }

        Directory.Delete(Folder);
        File.Delete(_image);
    }

    private static bool Run(string program, params string[] args)
    {
        try
        {
            return new TestCommand([program, .. args]).Run(expected: null).ExitCode == 0;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return false;
        }
    }
}
