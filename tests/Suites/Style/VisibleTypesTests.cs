using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>
/// IntelliSense shows only the types that the manual teaches. All other public types of the libraries are plumbing, and
/// have the attribute EditorBrowsable(Never). They are released, so they cannot become internal.
/// </summary>
public sealed partial class VisibleTypesTests
{
    /// <summary>Executables, and libraries that no application gets with the package Ccr.</summary>
    private static readonly string[] Exempt = ["Artemis", "Asn1", "Ccrctl", "Node", "Services"];

    private static readonly string[] Visible =
    [
        // Applications
        "CcrRuntime", "CcrBuilder", "CcrServiceCollectionExtensions", "CcrDbContextOptionsExtensions", "XaDatabase",
        "XaConnection", "XaActions", "XaOpenOptions", "BranchMode", "CcrTransactions", "CcrTransactionsOptions",
        "CcrTelemetry", "CcrConsoleExtensions", "CcrRunOptions", "DecisionDialect", "CcrRunnerExtensions",

        // Unit tests
        "ICcrRunner", "ICcrOutbox", "ICcrInbox", "FakeCcr", "FakeCcrOutcome",

        // Transactions without a TransactionScope
        "CcrClient", "CcrClientOptions", "AtomicAction", "AtomicActionId", "CcrAmbient", "CcrOutcome", "Outcome",
        "CloseAnswer", "CcrRetry", "CcrRetryOptions", "CcrRetryResult", "CcrDatabase", "CcrFiles", "NodeLayout",

        // Errors
        "CcrException", "CcrRolledBackException", "CcrRefusedException", "CcrManagerLostException",
        "CcrOutcomeUnknownException", "CcrDamageException", "CcrDamagedEventArgs", "XaSessionEndedException",
        "DriverException", "Refusal", "RefusalCode", "Damage", "DamageKind",

        // Messages
        "Inbox", "Outbox", "IMessageSender", "OutboxMessage", "RejectedMessage",

        // Services
        "CcrHttpExtensions", "CcrGrpcExtensions", "CcrActionHandler", "CcrClientInterceptor", "CcrService",
        "CcrServiceOptions", "RequestContext", "ActionRequest",

        // Hosting a manager
        "CcrManagerServiceCollectionExtensions", "CcrManagerOptions", "EmbeddedCcrManager", "EmbeddedCcrManagerOptions",
        "DatabasesServiceCollectionExtensions", "DatabasesOptions", "DatabaseOptions",

        // Brokers and message libraries
        "CcrWolverineExtensions", "CcrCapExtensions", "CcrTransactionAttribute", "CcrRabbitMqExtensions",
        "RabbitMqSender", "RabbitMqConsumer", "RabbitMqConsumerOptions", "ReceivedMessage", "IRabbitMqHandler",

        // Clusters
        "CcrClusterExtensions", "ClusterOptions",

        // Writing a Server
        "CcrServer", "CcrServerOptions", "IBranchResource", "BranchContext", "BranchRequest", "BranchVote", "BranchEnd",
        "BranchId", "FoundBranch", "FoundState", "ManagerIdentity", "NodeName", "LogIdentity",
    ];

    [Fact]
    public void Only_the_listed_types_are_visible() => Finding.None(
        from type in VisibleTypes()
        where !Visible.Contains(type.Name)
        select $"{type.Path}: give {type.Name} [EditorBrowsable(EditorBrowsableState.Never)], or list it as visible");

    [Fact]
    public void Every_listed_type_is_visible() => Finding.None(
        Visible.Except(VisibleTypes().Select(type => type.Name)).Select(name => $"{name} is hidden, or is gone"));

    [Fact]
    public void The_documentation_of_visible_types_cites_no_rule_numbers() => Finding.None(
        from type in VisibleTypes()
        from Match comment in PublicComment().Matches(type.Text)
        where comment.Value.Contains("SEM-", StringComparison.Ordinal)
        select $"{type.Path}: state the rule, because its number means nothing to a user: {comment.Value.Trim()}");

    /// <summary>A partial type is hidden if one of its parts has the attribute.</summary>
    private static IEnumerable<(string Name, string Path, string Text)> VisibleTypes() =>
        from file in Repository.CSharp
        where file.IsIn("src") && !Exempt.Any(directory => file.IsIn($"src/{directory}"))
        from Match type in PublicType().Matches(file.Text)
        group (file, type) by (Namespace().Match(file.Text).Value, type.Groups["name"].Value) into parts
        where !parts.Any(part => part.type.Groups["hidden"].Success)
        from part in parts
        select (part.type.Groups["name"].Value, part.file.Path, part.type.Value);

    /// <summary>A top-level public type, from its documentation to its last member.</summary>
    [GeneratedRegex(
        @"^(///.*\n)*(((?<hidden>\[EditorBrowsable\(EditorBrowsableState\.Never\)\])|\[.*)\n)*"
        + @"public [a-z ]*(class|record|struct|enum|interface|delegate \S+) (?<name>[A-Z]\w*).*\n([ {].*\n|\n(?= ))*",
        RegexOptions.Multiline)]
    private static partial Regex PublicType();

    /// <summary>The documentation of anything that is not declared internal or private.</summary>
    [GeneratedRegex(@"(?>(^ *///.*\n)+)(?! *(internal|private) )", RegexOptions.Multiline)]
    private static partial Regex PublicComment();

    [GeneratedRegex("^namespace .*", RegexOptions.Multiline)]
    private static partial Regex Namespace();
}
