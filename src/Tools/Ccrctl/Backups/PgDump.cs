using System.ComponentModel;
using System.Diagnostics;
using Npgsql;

namespace Ccr.Ccrctl.Backups;

/// <summary>Runs PostgreSQL's pg_dump. The login is passed in its environment, which other users cannot read.</summary>
internal static class PgDump
{
    /// <summary>Throws if the program is not installed.</summary>
    public static async Task RequireAsync(CancellationToken cancel)
    {
        using Process version = Start(new("pg_dump", "--version") { RedirectStandardOutput = true });
        await version.WaitForExitAsync(cancel);
    }

    /// <param name="member">The database.</param>
    /// <param name="exporter">Has exported the snapshot. Of several hosts, its own is used.</param>
    /// <param name="snapshot">The ID of that snapshot.</param>
    /// <param name="session">The name of the program's session.</param>
    /// <param name="file">Gets the dump, in the custom format.</param>
    /// <param name="cancel">Ends the program.</param>
    public static async Task RunAsync(
        BackupMember member, NpgsqlConnection exporter, string snapshot, string session, string file,
        CancellationToken cancel)
    {
        ProcessStartInfo start =
            new("pg_dump", ["--format=custom", "--no-password", $"--snapshot={snapshot}", $"--file={file}"])
            {
                RedirectStandardError = true,
            };
        foreach ((string name, string? value) in VariablesOf(new(member.Database.ConnectionString), exporter))
        {
            if (!string.IsNullOrEmpty(value))
            {
                start.Environment[name] = value;
            }
        }

        start.Environment["PGAPPNAME"] = session;

        // Either would override the variables above.
        start.Environment.Remove("PGSERVICE");
        start.Environment.Remove("PGHOSTADDR");
        using Process dump = Start(start);
        Task<string> reading = dump.StandardError.ReadToEndAsync(CancellationToken.None);
        ProcessExitStatus exit = await dump.SafeHandle.WaitForExitOrKillOnCancellationAsync(cancel);
        string errors = await reading;
        cancel.ThrowIfCancellationRequested();
        if (exit.ExitCode != 0)
        {
            throw new CommandFailedException(ExitCodes.Refused, $"The dump of {member.Name} has failed.")
            {
                MoreLines = errors.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries),
            };
        }
    }

    private static Process Start(ProcessStartInfo start)
    {
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                "pg_dump cannot be run. Install PostgreSQL's client programs, in the servers' version or a later one, "
                + "and put them on the PATH.", e);
        }
    }

    private static (string, string?)[] VariablesOf(NpgsqlConnectionStringBuilder settings, NpgsqlConnection exporter) =>
    [
        ("PGHOST", exporter.Host), ("PGPORT", $"{exporter.Port}"), ("PGDATABASE", exporter.Database),
        ("PGUSER", exporter.UserName), ("PGPASSWORD", settings.Password), ("PGPASSFILE", settings.Passfile),
        ("PGOPTIONS", settings.Options), ("PGSSLROOTCERT", settings.RootCertificate),
        ("PGSSLCERT", settings.SslCertificate), ("PGSSLKEY", settings.SslKey), ("PGCONNECT_TIMEOUT", "15"),
        ("PGSSLMODE", settings.SslMode switch
        {
            SslMode.VerifyCA => "verify-ca",
            SslMode.VerifyFull => "verify-full",
            SslMode.Require => "require",
            SslMode.Disable => "disable",
            _ => null,
        }),
    ];
}
