using System.Globalization;
using System.Text;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Microsoft.Win32.SafeHandles;

namespace Ccr.AtomicActionLog.Storage;

/// <summary>The claim of one manager on one log, held by the operating system.</summary>
internal sealed class DirectoryLock : IDisposable
{
    private readonly SafeFileHandle _file;

    private DirectoryLock(SafeFileHandle file) => _file = file;

    /// <summary>Takes it.</summary>
    /// <exception cref="LogFailedException">Another process holds it, or the file cannot be opened.</exception>
    internal static DirectoryLock Take(LogFiles files)
    {
        SafeFileHandle file;
        try
        {
            file = Disk.Open(files.Lock);
        }
        catch (IOException cause)
        {
            throw new LogFailedException(
                $"The log directory '{files.Root}' cannot be written ({Printable.Clause(cause.Message)}): name another "
                + "directory, or give this user write permission.",
                cause);
        }

        DirectoryLock claim = new(file);
        try
        {
            if (OsLock.TryTake(file) != OsLockResult.Taken)
            {
                throw new LogFailedException(
                    $"The log in '{files.Root}' is already in use by {claim.Holder()}: stop that manager first, or use "
                    + "another directory. Two managers on one log would destroy it.",
                    SystemError.Held.As($"'{files.Lock}' is locked"));
            }
        }
        catch (LogFailedException)
        {
            file.Dispose();
            throw;
        }
        catch (IOException cause)
        {
            file.Dispose();
            throw new LogFailedException(
                $"'{files.Lock}' cannot be locked ({Printable.Clause(cause.Message)}), so two managers could use one "
                + "log: put the log's directory on a file system that supports locks, or check that disk.",
                cause);
        }

        claim.WriteHolder();
        return claim;
    }

    public void Dispose()
    {
        if (!_file.IsClosed)
        {
            OsLock.Release(_file);
            _file.Dispose();
        }
    }

    private string Holder()
    {
        Span<byte> octets = stackalloc byte[16];
        string pid = Encoding.ASCII.GetString(octets[..Disk.ReadAt(_file, 0, octets)]).Trim();
        return pid.Length == 0 ? "another process" : $"process {pid}";
    }

    // For people only: who holds the locks. A failure here changes nothing.
    private void WriteHolder()
    {
        string pid = Environment.ProcessId.ToString(CultureInfo.InvariantCulture) + "\n";
        try
        {
            Disk.SetLength(_file, 0, "lock");
            Disk.WriteAt(_file, 0, Encoding.ASCII.GetBytes(pid), "lock");
        }
        catch (IOException)
        {
            // The disk is full, for example.
        }
    }
}
