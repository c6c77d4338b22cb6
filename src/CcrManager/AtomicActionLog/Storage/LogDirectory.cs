using System.Security.Cryptography;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActionLog.Storage;

/// <summary>Checks and makes the directory of a log.</summary>
internal static class LogDirectory
{
    /// <summary>Makes the directory if need be, and refuses one where nothing would be durable.</summary>
    internal static void Prepare(LogFiles files, LogOptions options)
    {
        Platform.RequireLinuxOrWindows(
            "A transaction log in a directory", "keep the log in a PostgreSQL, MySQL or MariaDB database");
        try
        {
            if (!Directory.Exists(files.Root))
            {
                Folder.MakePrivate(files.Root);
                options.Disk.SyncDirectory(Path.GetDirectoryName(files.Root) ?? files.Root);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new LogFailedException(
                $"The log directory '{files.Root}' cannot be created ({Printable.Clause(failure.Message)}): name "
                + "another directory, or give this user permission to create it.",
                failure);
        }

        if (!options.AllowVolatileDirectory && Disk.WhyVolatile(files.Root) is { } why)
        {
            throw new LogFailedException(
                $"The log directory '{files.Root}' {why}, so commits would not be durable. Name a directory on a "
                + (Platform.IsWindows ? "local disk with NTFS or ReFS." : "disk."));
        }
    }

    /// <summary>Reads which log this is, or makes a new one in an empty directory.</summary>
    internal static LogIdentityFile IdentityOf(LogFiles files, LogOptions options)
    {
        LogIdentityFile? identity = LogIdentityFile.Read(files);
        if (identity is null)
        {
            return Make(files, options);
        }

        if (identity.Node != options.Node)
        {
            throw new LogFailedException(
                $"The log in '{files.Root}' is that of node {identity.Node}, not of node {options.Node}: a node can "
                + "only use its own log. Name the right directory, or an empty one.");
        }

        return identity;
    }

    private static LogIdentityFile Make(LogFiles files, LogOptions options)
    {
        if (files.Segments().Count > 0)
        {
            throw LogFailedException.Damaged(
                $"'{files.Root}' holds records of a log, but '{files.Identity}' is missing.",
                "Restore that file from a copy of this log's directory. Nothing was changed.");
        }

        string? teller = HighWaterMark.TellsOfRecords(files) ? files.HighWaterMark
            : files.Disk.Exists(files.Starts) ? files.Starts : null;
        if (teller is not null)
        {
            throw LogFailedException.Damaged(
                $"'{teller}' shows that a log had records here, but '{files.Identity}' and the records are missing.",
                Recovery.LogRecovery.LostRecordsAdvice);
        }

        LogIdentity log = options.NewIdentity ?? new(System.Buffers.Binary.BinaryPrimitives.ReadUInt128BigEndian(
            RandomNumberGenerator.GetBytes(LogIdentity.Octets)));
        LogIdentityFile made = new(log, options.Node, options.Geometry ?? LogGeometry.For(options.LimitBytes));
        using (HighWaterMark mark = HighWaterMark.Open(options.Disk, files, log, options.Time, 0))
        {
            mark.Write(0, cleanStop: true);
        }

        // The high-water mark must not be missing where the identity is there, whatever a stop of the machine leaves.
        options.Disk.SyncDirectory(files.Root);
        made.Create(options.Disk, files);
        return made;
    }
}
