using System.Diagnostics.CodeAnalysis;

namespace Ccr.Client;

/// <summary>The rows of the <see cref="NameTable"/> for EF Core and its providers.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("Trimming", "IL2111", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = NameTable.OnlyKept)]
internal static class EfCoreNames
{
    private const string Core = "Microsoft.EntityFrameworkCore", Relational = $"{Core}.Relational";
    private const string Events = $"{Core}.Diagnostics";
    private const string CommandEvent = $"{Events}.CommandCorrelatedEventData, {Relational}";
    private const string Origins = $"{Events}.CommandSource, {Relational}";
    private const string Connection = $"{Core}.Storage.RelationalConnection, {Relational}";
    private const string Strategy = $"{Core}.Storage.ExecutionStrategy, {Core}";
    private const string Npgsql = "Npgsql.EntityFrameworkCore.PostgreSQL", Sqlite = $"{Core}.Sqlite";
    private const string NpgsqlOptions = $"{Npgsql}.Infrastructure.Internal.NpgsqlOptionsExtension, {Npgsql}";
    private const string NpgsqlConnection = $"{Npgsql}.Storage.Internal.NpgsqlRelationalConnection, {Npgsql}";
    private const string Microting = "Microting.EntityFrameworkCore.MySql";
    private const string MySqlOptions = "Infrastructure.Internal.MySqlOptionsExtension";
    private const string MySqlConnection = "Storage.Internal.MySqlRelationalConnection";

    public static readonly List<LibraryUse> Rows = [];

    public static readonly LibraryUse Saves = Rows.Guarantee(
        "Recognizes a context that was used in a failed attempt.", NameTable.NoStart);

    public static readonly NamedMember
        Context = Saves.Property($"{Events}.DbContextEventData, {Core}", "Context"),
        ContextId = Saves.Property($"{Core}.DbContext, {Core}", "ContextId"),
        SavedCount = Saves.Property($"{Events}.SaveChangesCompletedEventData, {Core}", "EntitiesSavedCount", "Int32"),
        TrackedEntry = Saves.Property($"{Events}.EntityEntryEventData, {Core}", "EntityEntry"),
        Tracker = Saves.Property($"{Core}.DbContext, {Core}", "ChangeTracker"),
        Entries = Saves.Method($"{Core}.ChangeTracking.ChangeTracker, {Core}", "Entries", ""),
        EntryContext = Saves.Property($"{Core}.ChangeTracking.EntityEntry, {Core}", "Context"),
        Entity = Saves.Property($"{Core}.ChangeTracking.EntityEntry, {Core}", "Entity", "Object"),
        Saving = Saves.Field($"{Events}.CoreEventId, {Core}", "SaveChangesStarting"),
        Saved = Saves.Field($"{Events}.CoreEventId, {Core}", "SaveChangesCompleted"),
        Tracking = Saves.Field($"{Events}.CoreEventId, {Core}", "StartedTracking");

    public static readonly LibraryUse Commands = Rows.Guarantee(
        "Sees the commands of a context without `UseCcr`.", NameTable.NoStart);

    public static readonly NamedMember
        CommandConnection = Commands.Property(CommandEvent, "Connection", "DbConnection"),
        Command = Commands.Property($"{Events}.CommandEventData, {Relational}", "Command", "DbCommand"),
        CommandSource = Commands.Property(CommandEvent, "CommandSource", "CommandSource"),
        LinqQuery = Commands.Field(Origins, "LinqQuery"),
        SqlQuery = Commands.Field(Origins, "FromSqlQuery"),
        ValueGenerator = Commands.Field(Origins, "ValueGenerator"),
        Migrations = Commands.Field(Origins, "Migrations"),
        Executing = Commands.Field($"{Events}.RelationalEventId, {Relational}", "CommandExecuting");

    public static readonly LibraryUse Opening = Rows.Convenience(
        "Sees that the application has called `OpenConnection`.",
        "A connection that the application has opened is closed when its transaction ends.");

    public static readonly NamedMember
        OpenedCount = Opening.Field(Connection, "_openedCount", "Int32"),
        IsOpenedByContext = Opening.Field(Connection, "_openedInternally", "Boolean");

    public static readonly LibraryUse Interceptors = Rows.Convenience(
        "Calls an interceptor again with the driver's connection.",
        "An interceptor that casts the connection to the driver's class fails.");

    public static readonly NamedMember
        Definition = Interceptors.Field($"{Events}.EventData, {Core}", "_eventDefinition", "EventDefinitionBase");

    public static readonly LibraryUse Conflicts = Rows.Convenience(
        "Recognizes a failed concurrency check in a consumer.", "That conflict counts as a failed attempt.");

    public static readonly NamedMember
        ConcurrencyError = Conflicts.Type($"{Core}.DbUpdateConcurrencyException, {Core}");

    public static readonly LibraryUse Retries = Rows.Guarantee(
        "Derives from the provider's retrying strategy.", "EnableRetryOnFailure is rejected.");

    public static readonly NamedMember
        StrategyFields = Retries.Field(Strategy, "*"),
        ShouldRetryOn = Retries.Method(Strategy, "ShouldRetryOn", "Exception"),
        OnFirstExecution = Retries.Method(Strategy, "OnFirstExecution", "");

    public static readonly LibraryUse Runs = Rows.Convenience(
        "Gives a context in RunAsync a transaction in place of the scope.", "It behaves as in a TransactionScope.");

    public static readonly NamedMember
        AmbientTransaction = Runs.Property(Connection, "CurrentAmbientTransaction", "Transaction"),
        CreatedConnection = Runs.Field(Connection, "_connection", "DbConnection");

    public static readonly LibraryUse Returns = Rows.Convenience(
        "Lets an interceptor use a context that returns to its pool in RunAsync.", "That use fails the work.");

    public static readonly NamedMember IsDisposed = Returns.Field($"{Core}.DbContext, {Core}", "_disposed", "Boolean");

    public static readonly LibraryUse Functions = Rows.Convenience(
        "Defines the provider's functions on a connection, and turns its warning about that connection off.",
        "Queries with decimals or regular expressions fail, or the provider warns.");

    public static readonly NamedMember
        Initialize = Functions.Method(
            $"{Sqlite}.Storage.Internal.SqliteRelationalConnection, {Sqlite}", "InitializeDbConnection"),
        ConnectionWarning = Functions.Field($"{Events}.SqliteEventId, {Sqlite}", "UnexpectedConnectionTypeWarning");

    public static readonly LibraryUse NpgsqlSources = Rows.Guarantee(
        "Sees that a context was given another data source, or options for one.", "UseCcr is rejected.");

    public static readonly NamedMember
        OptionsSource = NpgsqlSources.Property(NpgsqlOptions, "DataSource"),
        ConnectionSource = NpgsqlSources.Property(NpgsqlConnection, "DbDataSource"),
        ConfigureSource = NpgsqlSources.Property(NpgsqlOptions, "DataSourceBuilderAction", "Action`1"),
        Enums = NpgsqlSources.Property(NpgsqlOptions, "EnumDefinitions"),
        EnumType = NpgsqlSources.Property($"{Npgsql}.Infrastructure.Internal.EnumDefinition, {Npgsql}", "ClrType"),
        Plugin = NpgsqlSources.Method(
            $"{Npgsql}.Infrastructure.INpgsqlDataSourceConfigurationPlugin, {Npgsql}", "Configure");

    public static readonly LibraryUse MicrotingSources = Rows.Guarantee(
        "Sees that a context was given another data source.", "UseCcr is rejected.");

    public static readonly NamedMember
        MicrotingOptions = MicrotingSources.Property(
            $"{Microting}.{MySqlOptions}, {Microting}", "DataSource").Since(10, 0, 11),
        MicrotingConnection = MicrotingSources.Property(
            $"{Microting}.{MySqlConnection}, {Microting}", "DbDataSource").Since(10, 0, 11);

    public static readonly LibraryUse NpgsqlCreation = Rows.Convenience(
        "Sees on the stack that a context without `UseCcr` creates its database.", "The error lacks advice.");

    public static readonly NamedMember
        AdminConnection = NpgsqlCreation.Method(NpgsqlConnection, "CreateAdminConnection");

    public static readonly LibraryUse MicrotingCreation = Rows.Convenience(
        "Sees on the stack that a context without `UseCcr` creates its database.", "The error lacks advice.");

    public static readonly NamedMember
        MasterConnection = MicrotingCreation.Method(
            $"{Microting}.{MySqlConnection}, {Microting}", "CreateMasterConnection");
}
