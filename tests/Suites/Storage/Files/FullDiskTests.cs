using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>A real file system that is full.</summary>
[Needs("root mkfs.ext4")]
public sealed class FullDiskTests
{
    [Fact]
    public async Task A_full_disk_is_found_at_prepare_and_loses_nothing()
    {
        using SmallDisk disk = SmallDisk.Mount();
        using Workbench bench = new(disk.Folder) { ["a"] = "old" };
        await bench.OpenAsync();
        AtomicActionId small = bench.Begin(), big = bench.Begin();
        await bench.Replace(small, "a", "new");
        for (int i = 0; i < 3; i++)
        {
            await bench.Do(big, $"big{i}", new ReplaceFile(new byte[900_000]));
            await bench.Do(big, $"big{i}", new WriteFile(3_000_000, new byte[] { 1 }));
        }

        Refusal refusal = bench.Prepare(big).Refusal!;
        Assert.Equal(RefusalCode.Resource, refusal.Code);
        Assert.Contains("space", refusal.Text, StringComparison.OrdinalIgnoreCase);
        Assert.Equal(AnswerKind.Ready, bench.Prepare(small).Kind);
        Assert.Equal(BranchAnswer.Committed, bench.Commit(small));
        Assert.Equal("new", bench["a"]);
        Assert.Equal(["a"], CrashScenario.Files(bench.Root).Keys);
        Assert.Empty(bench.Failures);
    }

    /// <summary>Other programs may take all that was free by then.</summary>
    [Fact]
    public async Task What_was_set_aside_is_there_at_commit_though_the_disk_is_full()
    {
        using SmallDisk disk = SmallDisk.Mount();
        using Workbench bench = new(disk.Folder) { ["grows"] = "old" };
        await bench.OpenAsync();
        AtomicActionId action = bench.Begin();
        byte[] content = new byte[900_000];
        Array.Fill(content, (byte)'x');
        await bench.Do(action, "grows", new ReplaceFile(content));
        await bench.Do(action, "made", new ReplaceFile(content));
        Assert.Equal(AnswerKind.Ready, bench.Prepare(action).Kind);
        disk.Fill();

        Assert.Equal(BranchAnswer.Committed, bench.Commit(action));
        Assert.Equal((900_000, 900_000), (bench["grows"].Length, bench["made"].Length));
    }

    /// <summary>Eight MiB of ext4 in a file, mounted.</summary>
    private sealed class SmallDisk : IDisposable
    {
        private const int Octets = 8 << 20;
        private readonly string _image;

        private SmallDisk(string image, string folder)
        {
            _image = image;
            Folder = folder;
        }

        internal string Folder { get; }

        internal bool IsMounted { get; private set; }

        internal static SmallDisk Mount()
        {
            SmallDisk disk = new(Path.GetTempFileName(), Directory.CreateTempSubdirectory("ccr-disk-").FullName);
            using (FileStream image = new(disk._image, FileMode.Open))
            {
                image.SetLength(Octets);
            }

            disk.IsMounted = Run("mkfs.ext4", "-q", "-F", disk._image)
                && Run("mount", "-o", "loop", disk._image, disk.Folder);
            if (disk.IsMounted)
            {
                return disk;
            }

            disk.Dispose();
            throw new MissingPrerequisiteException("a loop device", "sudo modprobe loop");
        }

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
}
