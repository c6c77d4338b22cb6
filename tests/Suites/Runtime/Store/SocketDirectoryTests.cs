using Ccr.CcrManager;

namespace Ccr.Runtime.Tests;

public sealed class SocketDirectoryTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_directory_of_a_dead_process_is_deleted_unless_a_checkpoint_may_need_it(bool isCheckpointed)
    {
        using SocketDirectory directory = SocketDirectory.Create(isCheckpointed);
        string mark = directory.Layout.TemporaryMark;
        File.Delete(mark); // the new file has no lock, as after the death of the process
        File.WriteAllBytes(mark, []);
        File.SetLastWriteTimeUtc(mark, DateTime.UtcNow.AddMinutes(-1));

        SocketDirectory.DeleteStale();

        Assert.Equal(isCheckpointed, Directory.Exists(directory.Layout.Root));
    }
}
