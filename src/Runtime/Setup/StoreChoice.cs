using Ccr.Protocol;
using Ccr.Resources.Databases;

namespace Ccr;

internal enum StoreKind
{
    /// <summary>The databases have to be asked, or asked again.</summary>
    Unknown,
    Cluster,
    Database,
    Node,
    Directory,
}

/// <summary>The rule that has chosen the store, or why none could.</summary>
internal enum StoreRule
{
    Named,
    NoTables,
    NoDatabase,
    Required,
    OwnPeer,
    ExistingLog,
    HasSlots,
    HasTables,
    CanCreate,
    NoneCan,
    NotAsked,
    Unreachable,
    Missing,
    Empty,
    StartFailed,
    NotNeeded,
}

/// <summary>Where a program's log is, and why (ADR 0021). The subject of a choice of a database is its name.</summary>
internal sealed record StoreChoice(StoreKind Kind, StoreRule Rule, string Subject = "", string Detail = "")
{
    /// <summary>There is no log, and that is no problem: the program is still to create it, or needs none.</summary>
    public bool IsPostponed => Rule is StoreRule.Missing or StoreRule.Empty or StoreRule.NotNeeded;

    /// <summary>The text after "because".</summary>
    public string Reason => Rule switch
    {
        StoreRule.Named => $"{Detail} names it",
        StoreRule.NoTables => "DecideInLog or Ccr:DatabasesDecide=false promises that no database gets a table",
        StoreRule.NoDatabase => "the program has no database",
        StoreRule.NotNeeded => "the program has only one-phase databases",
        StoreRule.OwnPeer => $"Peers names {Subject}, a directory log of this application",
        StoreRule.ExistingLog => $"the existing log in {Subject} has {Detail}",
        StoreRule.HasSlots => "it has the application's slots",
        StoreRule.HasTables => "it is the first one that has the tables",
        StoreRule.CanCreate => "it is the first one that can hold it",
        StoreRule.NoneCan => $"no database can hold it. {Clause}",
        StoreRule.Unreachable => $"the database {Subject} may hold it, and does not answer: {Clause}",
        StoreRule.Missing => $"the database {Subject} does not exist yet",
        StoreRule.Empty => $"the database {Subject} has no tables yet",
        StoreRule.StartFailed => $"the manager cannot start: {Clause}",
        _ => Detail,
    };

    private string Clause => Printable.Clause(Detail).ReplaceLineEndings(" ");

    /// <summary>
    /// The table in docs/operations/replicas.md. It depends only on its arguments, so all replicas agree.
    /// </summary>
    /// <param name="program">The program's settings.</param>
    /// <param name="answers">Those of its databases, in their order. Null before they were asked.</param>
    /// <param name="isNeeded">A transaction is waiting, so a database without any table will do.</param>
    public static StoreChoice Of(StoreSettings program, StoreAnswer[]? answers = null, bool isNeeded = false) =>
        program switch
        {
            { UsesCluster: true } => Named(StoreKind.Cluster, "UseCluster"),
            { Settings.LogDatabase: { } name } => new(
                StoreKind.Database, StoreRule.Named,
                program.Databases.First(one => one.Equals(name, StringComparison.OrdinalIgnoreCase)),
                program.NamesDatabaseInCode ? "UseLogInDatabase" : "the setting Ccr:LogDatabase"),
            { Settings.NodeFolder: not null } => Named(StoreKind.Node, "UseNode or Ccr:NodeFolder"),
            { Settings.LogFolder: not null } => Named(StoreKind.Directory, "UseLog or Ccr:LogFolder"),
            { HasEmbeddedRoot: true } => Named(StoreKind.Directory, "CcrEmbedded:Root"),
            { NeedsNoLog: true } => new(StoreKind.Unknown, StoreRule.NotNeeded),
            { Settings.DatabasesDecide: false } => new(StoreKind.Directory, StoreRule.NoTables),
            { Databases: [] } => new(StoreKind.Directory, StoreRule.NoDatabase),
            { Requirement: { } why } => new(StoreKind.Directory, StoreRule.Required, Detail: why),
            { OwnPeer: { } peer } => new(StoreKind.Directory, StoreRule.OwnPeer, peer),
            { ExistingLog: { } log } => new(StoreKind.Directory, StoreRule.ExistingLog, log.Path, log.Content),
            _ => answers is null ? new(StoreKind.Unknown, StoreRule.NotAsked) : OfAnswers(answers, isNeeded),
        };

    public static string ObjectionsOf(IEnumerable<StoreAnswer> answers) =>
        string.Join(' ', answers.Select(one => $"{one.Database}: {one.Facts!.Objection}"));

    private static StoreChoice Named(StoreKind kind, string setting) => new(kind, StoreRule.Named, Detail: setting);

    private static StoreChoice OfAnswers(StoreAnswer[] answers, bool isNeeded)
    {
        if ((Array.Find(answers, one => one.Facts is { Slots: SlotUse.InUse })
            ?? Array.Find(answers, one => one.Facts is { Slots: SlotUse.AllFree })) is { } withSlots)
        {
            return new(StoreKind.Database, StoreRule.HasSlots, withSlots.Database);
        }

        if (Array.Find(answers, one => one is { Facts: null, IsMissing: false }) is { } down)
        {
            return new(StoreKind.Unknown, StoreRule.Unreachable, down.Database, down.Error);
        }

        // EF Core's EnsureCreated creates nothing in a database that has a table already, so Ccr's must come second.
        StoreAnswer[] possible = Array.FindAll(answers, one => one.Facts?.Objection is null);
        StoreAnswer? first = Array.Find(possible, one => one.Facts is { HasTables: true })
            ?? Array.Find(possible, one => isNeeded && one.Facts is { IsEmpty: false })
            ?? Array.Find(possible, one => isNeeded && !one.IsMissing) ?? possible.FirstOrDefault();
        return first switch
        {
            null => new(StoreKind.Directory, StoreRule.NoneCan, Detail: ObjectionsOf(answers)),
            { Facts.HasTables: true } => new(StoreKind.Database, StoreRule.HasTables, first.Database),
            { IsMissing: true } => new(StoreKind.Unknown, StoreRule.Missing, first.Database),
            { Facts.IsEmpty: true } when !isNeeded => new(StoreKind.Unknown, StoreRule.Empty, first.Database),
            _ => new(StoreKind.Database, StoreRule.CanCreate, first.Database),
        };
    }
}
