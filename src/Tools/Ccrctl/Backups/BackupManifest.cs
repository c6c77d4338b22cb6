using System.Text.Json;
using System.Text.Json.Serialization;
using Ccr.Transport;

namespace Ccr.Ccrctl.Backups;

/// <summary>The file that completes a backup. Its names are a stored format.</summary>
/// <param name="Format">The version of the format.</param>
/// <param name="Time">When the snapshot was taken.</param>
/// <param name="RestorePoint">Its name on all servers. Null for a backup by dumps.</param>
/// <param name="Store">The name of the database that has the log store.</param>
/// <param name="Databases">Those that are in the backup.</param>
/// <param name="LeftOut">The names of the application's other databases.</param>
internal sealed record BackupManifest(
    int Format, DateTimeOffset Time, string? RestorePoint, string Store, BackedUpDatabase[] Databases, string[] LeftOut)
{
    /// <summary>Format 2 has added <see cref="BackedUpDatabase.Id"/>. The summaries of both are the same.</summary>
    public const int CurrentFormat = 2;

    public const string FileName = "manifest.json";

    public static BackupManifest Read(string directory)
    {
        string path = Path.GetFileName(directory) == FileName ? directory : Path.Combine(directory, FileName);
        if (!File.Exists(path))
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                Directory.Exists(directory) ? $"{directory} has no {FileName}, so it is not a complete backup."
                : $"There is no directory {directory}.");
        }

        try
        {
            using JsonDocument json = JsonDocument.Parse(NodeFiles.ReadText(path));
            int format = json.RootElement.GetProperty("format").GetInt32();
            return format is 1 or CurrentFormat
                ? json.Deserialize(ManifestJson.Default.BackupManifest)!
                : throw new CommandFailedException(
                    ExitCodes.Refused, $"{path} has the format {format}, which needs a newer ccrctl.");
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException
            or FormatException)
        {
            throw new CommandFailedException(ExitCodes.Damage, $"{path} is not a manifest of a backup. {e.Message}");
        }
    }

    public string ToJson() => JsonSerializer.Serialize(this, ManifestJson.Default.BackupManifest);
}

/// <summary>One database at the time of the snapshot.</summary>
/// <param name="Name">The application's name for it.</param>
/// <param name="Database">The server's name for it.</param>
/// <param name="File">Its dump. Null for a restore point.</param>
/// <param name="Server">The server's system identifier.</param>
/// <param name="Timeline">The server's timeline. It is 0 for a dump.</param>
/// <param name="WalPosition">The end of the restore point. Null for a dump.</param>
/// <param name="Objects">Object IDs that the restore of a dump changes.</param>
/// <param name="Contents">A summary of its tables. The application's next start changes that of the store.</param>
/// <param name="Id">The <see cref="BackupId"/> in its dump. Null if there is none.</param>
internal sealed record BackedUpDatabase(
    string Name, string Database, string? File, string Server, long Timeline, string? WalPosition, string Objects,
    string Contents, string? Id = null);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(BackupManifest))]
internal sealed partial class ManifestJson : JsonSerializerContext;
