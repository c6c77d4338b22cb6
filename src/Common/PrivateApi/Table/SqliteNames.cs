using System.Diagnostics.CodeAnalysis;

namespace Ccr.Client;

/// <summary>The rows of the <see cref="NameTable"/> for SQLite.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("Trimming", "IL2111", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = NameTable.OnlyKept)]
internal static class SqliteNames
{
    /// <summary>The native functions of <see cref="WriteLock"/>. sqlite3_txn_state exists since SQLite 3.34.</summary>
    public const string TransactionState = "sqlite3_txn_state", FileControl = "sqlite3_file_control",
        FindVfs = "sqlite3_vfs_find";

    private const string Package = "Microsoft.Data.Sqlite", Connection = $"{Package}.SqliteConnection, {Package}";
    private const string Raw = "SQLitePCL.raw, SQLitePCLRaw.core";

    public static readonly List<LibraryUse> Rows = [];

    public static readonly LibraryUse Driver = Rows.Guarantee(
        "Loads the driver, begins a transaction, and sees that SQLite has rolled it back.",
        "A database with this driver is rejected.");

    public static readonly NamedMember
        Factory = Driver.Field($"{Package}.SqliteFactory, {Package}", "Instance"),
        Handle = Driver.Property(Connection, "Handle", "sqlite3"),
        Begin = Driver.Method(Connection, "BeginTransaction", "IsolationLevel, Boolean"),
        DefaultTimeout = Driver.Property(Connection, "DefaultTimeout", "Int32"),
        ClearPool = Driver.Method(Connection, "ClearPool").Since(6),
        Throw = Driver.Method($"{Package}.SqliteException, {Package}", "ThrowExceptionForRC", "Int32, sqlite3"),
        WasRolledBack = Driver.Property($"{Package}.SqliteTransaction, {Package}", "ExternalRollback", "Boolean");

    public static readonly LibraryUse Hooks = Rows.Guarantee(
        "Keeps the application's SQL from committing, and interrupts a statement.",
        "A database with this driver is rejected.");

    public static readonly NamedMember
        CommitHook = Hooks.Method(Raw, "sqlite3_commit_hook", "sqlite3, delegate_commit, Object"),
        ProgressHook = Hooks.Method(Raw, "sqlite3_progress_handler", "sqlite3, Int32, delegate_progress, Object"),
        Autocommit = Hooks.Method(Raw, "sqlite3_get_autocommit", "sqlite3"),
        Execute = Hooks.Method(Raw, "sqlite3_exec", "sqlite3, String");

    public static readonly LibraryUse WriteLock = Rows.Guarantee(
        "Finds the native library, and asks it for the write lock with `sqlite3_txn_state`.",
        "Recovery writes an abort marker, for which it waits until the current writer has ended.");

    public static readonly NamedMember NativeLibrary = WriteLock.Method(Raw, "GetNativeLibraryName", "");
}
