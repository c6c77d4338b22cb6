using Ccr.Artemis.Tests.Support;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis.Tests;

/// <summary>The files that a program writes, read while it stands.</summary>
public sealed class FileTests
{
    [Fact]
    public void A_file_that_the_program_has_locked_for_itself_is_captured()
    {
        string path = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        try
        {
            // FileShare.None is flock with LOCK_EX.
            using FileStream locked = new(path, FileMode.CreateNew, FileAccess.Write, FileShare.None);
            locked.Write("what the program wrote"u8);
            locked.Flush();
            FakeProgram program = new(1);
            program.Capture(path, (int)locked.SafeFileHandle.DangerousGetHandle());

            using FileReader reader = new(Path.GetTempPath(), new BusyFiles());
            List<CapturedFile> files = FileCapture.Read(
                Environment.ProcessId, new SlabView(program.TakeSlab(1, full: true)), null, reader);

            CapturedFile file = Assert.Single(files);
            Assert.Equal(locked.Length, file.Version.Size);
            Assert.Equal("what"u8, file.Chunks[0].Read().AsSpan(0, 4));
        }
        finally
        {
            File.Delete(path);
        }
    }

    /// <summary>Data, holes and data again, at any places: the parts hold all that is not zero, and no more.</summary>
    [Fact]
    public void What_lies_between_holes_is_read_and_what_has_not_changed_is_not_kept()
    {
        const int Page = JacketProtocol.PageBytes;
        string path = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        Random random = new(1);
        using FileChunkBuffer room = new(Path.GetTempPath());
        using SafeFileHandle file = File.OpenHandle(
            path, FileMode.CreateNew, FileAccess.ReadWrite, options: FileOptions.DeleteOnClose);
        byte[] expected = new byte[3000 * Page];
        for (int i = 0; i < 40; i++)
        {
            int at = random.Next(expected.Length / Page) * Page;
            expected.AsSpan(at, Page).Fill((byte)(i + 1));
            RandomAccess.Write(file, expected.AsSpan(at, Page), at);
        }

        RandomAccess.SetLength(file, expected.Length);
        List<FileChunk> parts = [];
        FileContent.Read(file, expected.Length, null, room, parts);

        byte[] found = new byte[expected.Length];
        parts.ForEach(part => part.Read().CopyTo(found, part.Offset));
        Assert.Equal(expected, found);
        Assert.InRange(parts.Sum(part => part.Length), Page, 40 * Page);
    }
}
