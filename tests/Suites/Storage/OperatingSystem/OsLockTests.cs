using Microsoft.Win32.SafeHandles;

namespace Ccr.Os.Tests;

/// <summary>Locks belong to the open file, so that two of one process stand for two processes.</summary>
public sealed class OsLockTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();
    private readonly SafeFileHandle _one;
    private readonly SafeFileHandle _other;

    public OsLockTests()
    {
        _one = Disk.Open(_file);
        _other = Disk.Open(_file);
    }

    public void Dispose()
    {
        _one.Dispose();
        _other.Dispose();
        File.Delete(_file);
    }

    [Fact]
    public void An_exclusive_lock_keeps_all_others_out_until_it_is_released()
    {
        Assert.Equal(OsLockResult.Taken, OsLock.TryTake(_one));
        Assert.Equal(OsLockResult.Busy, OsLock.TryTake(_other));
        Assert.Equal(OsLockResult.Busy, OsLock.TryTake(_other, isShared: true));

        OsLock.Release(_one);
        Assert.Equal(OsLockResult.Taken, OsLock.TryTake(_other));
    }

    [Fact]
    public void A_shared_lock_becomes_exclusive_when_it_is_the_only_one()
    {
        Assert.Equal(OsLockResult.Taken, OsLock.TryTake(_one, isShared: true));
        Assert.Equal(OsLockResult.Taken, OsLock.TryTake(_other, isShared: true));
        Assert.Equal(OsLockResult.Busy, OsLock.TryUpgrade(_one, _ => () => true));

        OsLock.Release(_other);
        Assert.Equal(OsLockResult.Taken, OsLock.TryUpgrade(_one, _ => () => true));
        Assert.Equal(OsLockResult.Busy, OsLock.TryTake(_other, isShared: true));
    }

    [Fact]
    public void An_upgrade_is_lost_when_the_file_has_changed_in_between()
    {
        Assert.Equal(OsLockResult.Taken, OsLock.TryTake(_one, isShared: true));
        Assert.Equal(OsLockResult.Lost, OsLock.TryUpgrade(_one, _ => () => false));
    }
}
