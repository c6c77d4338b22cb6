using System.Data.Common;
using System.Security.Cryptography;
using Ccr.CcrManager;
using Ccr.Protocol;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Configuration;

namespace Ccr;

/// <summary>The setup of a program that keeps its log in one of its databases (ADR 0021).</summary>
internal static class DatabaseStore
{
    private const string Intro = "The log is kept in a database (UseLogInDatabase, LogDatabase)";

    /// <summary>Marks the sessions of this process, so that a replica that takes over can end them.</summary>
    public static string NewTag() => RandomNumberGenerator.GetHexString(16, lowercase: true);

    public static IEnumerable<string> Complaints(CcrSetup setup)
    {
        if (setup.Settings is not { LogDatabase: { } name } settings)
        {
            yield break;
        }

        if (!setup.Recovery.Databases.Keys.Contains(name, StringComparer.OrdinalIgnoreCase))
        {
            yield return NearestWord.Sentence(
                $"{Intro}, and there is no database '{name}'", name, [.. setup.Recovery.Databases.Keys],
                "name one that was added with AddPostgreSql, AddMariaDb or AddMySql.");
        }

        if ((settings.LogFolder ?? settings.NodeFolder) is not null)
        {
            yield return $"{Intro}, and a directory (UseLog, LogFolder) or a node (UseNode, NodeFolder) is named too: "
                + "remove one.";
        }
    }

    /// <summary>The options of the embedded manager. Their root directory holds only the manager's socket.</summary>
    public static EmbeddedCcrManagerOptions OptionsOf(CcrSetup setup)
    {
        // Looking for abandoned slots costs no statement: it uses the result of the last heartbeat.
        EmbeddedCcrManagerOptions options = new() { LookIntervalMs = 200, RetryMs = 2_000 };
        setup.Configuration.GetSection(EmbeddedCcrManagerOptions.Section).Bind(options);
        options.Application = LogPlace.ApplicationOf(setup);
        options.Root = Path.GetTempPath();
        options.ConfigureManager = setup.Code.Manager + (manager =>
        {
            (manager.TakesOwnProcess, manager.ExitOnFailure) = (true, false);
            manager.OnePhaseLocally = false; // only the log may decide a commit that is sent to the manager
        });
        return new EmbeddedCcrManagerOptionsValidator().Validate(null, options).Failures is { } errors
            ? throw CcrSetup.Wrong(errors)
            : options;
    }

    /// <summary>Makes data sources whose sessions have the tag as their name, unless the program names them.</summary>
    public static Func<string, DbDataSource>? Tagged(
        Func<string, DbDataSource>? make, UsualDriver driver, string? tag) =>
        tag is null || driver != UsualDriver.Npgsql ? make : text =>
        {
            DbConnectionStringBuilder settings = driver.Load().CreateConnectionStringBuilder()!;
            settings.ConnectionString = text;
            string options = $"{settings["Options"] ?? Environment.GetEnvironmentVariable("PGOPTIONS")}";
            if ($"{settings["Application Name"]}{Environment.GetEnvironmentVariable("PGAPPNAME")}".Length == 0
                && !options.Contains("application_name", StringComparison.OrdinalIgnoreCase))
            {
                settings["Application Name"] = $"ccr {tag}";
            }

            return (make ?? driver.Load().CreateDataSource)(settings.ConnectionString);
        };
}
