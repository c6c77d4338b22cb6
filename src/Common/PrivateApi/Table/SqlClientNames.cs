using System.Diagnostics.CodeAnalysis;

namespace Ccr.Client;

/// <summary>The rows of the <see cref="NameTable"/> for SQL Server.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("Trimming", "IL2111", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = NameTable.OnlyKept)]
internal static class SqlClientNames
{
    private const string Package = "Microsoft.Data.SqlClient", Error = $"{Package}.SqlException, {Package}";
    private const string State = $"{Package}.SqlInternalTransaction, {Package}";

    public static readonly List<LibraryUse> Rows = [];

    public static readonly LibraryUse Driver = Rows.Guarantee(
        "Loads the driver, clears a pool, and sees that a command would be retried outside its transaction.",
        "A database with this driver is rejected.");

    public static readonly NamedMember
        Factory = Driver.Field($"{Package}.SqlClientFactory, {Package}", "Instance"),
        ClearPool = Driver.Method($"{Package}.SqlConnection, {Package}", "ClearPool"),
        RetryProvider = Driver.Property($"{Package}.SqlCommand, {Package}", "RetryLogicProvider").Since(3),
        RetryLogic = Driver.Property($"{Package}.SqlRetryLogicBaseProvider, {Package}", "RetryLogic").Since(3),
        Tries = Driver.Property($"{Package}.SqlRetryLogicBase, {Package}", "NumberOfTries", "Int32").Since(3);

    public static readonly LibraryUse Outcomes = Rows.Guarantee(
        "[Tells a commit from a rollback](../dotnet/other-databases.md#when-the-transaction-ends-early).",
        "The outcome of a transaction that has ended early is unknown.");

    public static readonly NamedMember
        TransactionState = Outcomes.Property($"{Package}.SqlTransaction, {Package}", "InternalTransaction"),
        IsAborted = Outcomes.Property(State, "IsAborted", "Boolean"),
        IsCommitted = Outcomes.Property(State, "IsCommitted", "Boolean");

    public static readonly LibraryUse Errors = Rows.Convenience(
        "Identifies an error.", "Some errors are not retried, or lack advice.");

    public static readonly NamedMember
        Number = Errors.Property(Error, "Number", "Int32"),
        Severity = Errors.Property(Error, "Class", "Byte");
}
