using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>Messages are for people. Code decides by a kind or a code, so that any message can be reworded.</summary>
public sealed partial class MessageTests
{
    /// <summary>Where text is all that the other side gives.</summary>
    private static readonly string[] Exceptions =
    [
        // The one function that removes a full stop, and the operating system's texts below it.
        "src/Core/Protocol/Printable.cs",
        "src/Common/OperatingSystem/SystemError.cs",

        // Servers and libraries that use one code for several errors.
        "src/Tools/Ccrctl/CommandLine.cs",
        "src/Client/Actions/DatabaseErrors.cs",
        "src/Cluster/Etcd/",
        "src/Integrations/Grpc/CallEnd.cs",
        "src/Databases/Engines/UsualDriver.cs",
        "src/Databases/Engines/MySql/MySqlDialect.Refusals.cs",
        "src/Databases/Engines/MySql/MySqlDialect.cs",
        "src/Databases/Engines/PostgreSql/PostgreSqlDialect.Deciding.cs",
        "src/Databases/Engines/PostgreSql/PostgreSqlDialect.Refusals.cs",

        // Phrases that released nodes send in place of a code (docs/internals/WIRE.md).
        "src/Artemis/Checkpoints/Server/CheckpointLock.cs",
        "src/Tools/Ccrctl/Commands/DatabaseCommands.cs",
        "src/Common/Watching/FailureReason.cs",
        "src/Databases/Branches/Application/Registration.cs",
        "src/Runtime/Running/RecoveryProbe.cs",
    ];

    [Fact]
    public void No_code_searches_or_trims_a_message() => Finding.None(
        from file in Repository.CSharp
        where file.IsIn("src") && !Exceptions.Any(path => file.Path.StartsWith(path, StringComparison.Ordinal))
        from line in Enumerable.Range(0, file.Lines.Length)
        where Search().IsMatch(file.Lines[line])
        select $"{file.At(line)}: pass a kind or a code; Printable.Clause fits a message into a sentence");

    [GeneratedRegex(
        @"(?i:\b(message|why|reason|refusal|detail|cause|note|objection|wrong|sentence)"
        + @"|\b(refusal|answer|reason|why)\.Text)[!?]?"
        + @"\.(Contains|StartsWith|EndsWith|Replace|Trim(End|Start)?|(Last)?IndexOf|Split|Substring)\("
        + @"|TrimEnd\('\.'|Contains\(WirePhrases")]
    private static partial Regex Search();
}
