using Ccr.Resources.Databases;

namespace Ccr.Runtime.Tests;

/// <summary>The table "Which store is used" in docs/operations/replicas.md.</summary>
public sealed class StoreChoiceTests
{
    private static readonly StoreSettings Plain = new(new(), ["orders", "stock", "third"]);

    private static readonly StoreFacts
        Usable = new(HasTables: false, IsEmpty: false, SlotUse.None, null),
        Empty = Usable with { IsEmpty = true },
        Denied = Usable with { Objection = new(StoreObjectionKind.Denied, "No.") },
        Tables = Usable with { HasTables = true },
        Free = Tables with { Slots = SlotUse.AllFree },
        InUse = Tables with { Slots = SlotUse.InUse };

    /// <summary>The beginning of each row, and programs for which that row is the first that fits.</summary>
    private static readonly (string Row, StoreChoice[] Choices)[] Rows =
    [
        ("calls `UseCluster`", [Of(Plain with { UsesCluster = true, Settings = new() { DatabasesDecide = false } })]),
        ("calls `UseLogInDatabase`", [With(new() { LogDatabase = "Stock", DatabasesDecide = false })]),
        ("calls `UseNode`", [With(new() { NodeFolder = "node", DatabasesDecide = false })]),
        ("calls `UseLog` or", [
            With(new() { LogFolder = "log" }), With(new() { DatabasesDecide = false }),
            Of(Plain with { HasEmbeddedRoot = true })]),
        ("has no database", [Of(Plain with { Databases = [] }), Of(Plain with { Requirement = "files" })]),
        ("names a directory node", [Of(Plain with { OwnPeer = "shop-2" })]),
        ("finds peers", [Of(Plain with { ExistingLog = ("shop-1", "peers") })]),
        ("has a database with slots", [Asked(Tables, Free), Asked(Free, InUse), Asked(null, Free)]),
        ("has a database with the tables", [Asked(Usable, Tables, Tables), Asked(Empty, Tables)]),
        ("has a database where", [Asked(Denied, Usable, Usable)]),
        ("has none", [Asked(Denied, Denied)]),
    ];

    [Fact]
    public void Each_row_of_the_manual_gives_its_store()
    {
        string[][] table =
        [
            .. File.ReadLines(Path.Combine(ThisBuild.RepositoryRoot, "docs/operations/replicas.md"))
                .SkipWhile(line => line != "| The program | The log is in |").Skip(2).TakeWhile(line => line != "")
                .Select(line => line.Split('|', StringSplitOptions.TrimEntries)),
        ];

        Assert.Equal(Rows.Length, table.Length);
        foreach (((string row, StoreChoice[] choices), string[] cells) in Rows.Zip(table))
        {
            Assert.StartsWith(row, cells[1]);
            Assert.All(choices, choice => Assert.Matches(
                choice switch
                {
                    { Kind: StoreKind.Cluster } => "etcd",
                    { Kind: StoreKind.Node } => "node's",
                    { Kind: StoreKind.Directory } => "^(a|that) directory",
                    { Kind: StoreKind.Database, Subject: "stock" } => "database$",
                    _ => "no row",
                },
                cells[2]));
        }
    }

    [Fact]
    public void No_store_is_created_while_a_database_is_down() =>
        Assert.Equal(new(StoreKind.Unknown, StoreRule.Unreachable, "stock"), Asked(Tables, null));

    [Fact]
    public void Only_a_transaction_ends_the_wait_for_the_programs_own_tables()
    {
        StoreAnswer[] answers = [new("orders", null, IsMissing: true), new("stock", Empty), new("third", Usable)];

        Assert.Equal(StoreRule.Missing, StoreChoice.Of(Plain, answers).Rule);
        Assert.Equal(StoreRule.Empty, StoreChoice.Of(Plain, answers[1..]).Rule);
        Assert.Equal(new(StoreKind.Database, StoreRule.CanCreate, "third"), StoreChoice.Of(Plain, answers, true));
        Assert.Equal(new(StoreKind.Database, StoreRule.CanCreate, "stock"), StoreChoice.Of(Plain, answers[..2], true));
        Assert.Equal(StoreRule.Missing, StoreChoice.Of(Plain, answers[..1], true).Rule);
    }

    private static StoreChoice With(CcrSettings settings) => Of(Plain with { Settings = settings });

    private static StoreChoice Of(StoreSettings program) => StoreChoice.Of(program, [new("orders", InUse)]);

    private static StoreChoice Asked(params StoreFacts?[] facts) =>
        StoreChoice.Of(Plain, [.. Plain.Databases.Zip(facts, (name, one) => new StoreAnswer(name, one))]);
}
