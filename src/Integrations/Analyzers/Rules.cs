using Microsoft.CodeAnalysis;

namespace Ccr.Analyzers;

/// <summary>The rules. Each has a section in docs/dotnet/testing.md.</summary>
internal static class Rules
{
    public static DiagnosticDescriptor OutsideConnection { get; } = Rule(
        "CCR101", "A connection from outside is used in the work",
        "'{0}' comes from outside the work, so its writes can commit on their own. Get the connection from OpenAsync");

    public static DiagnosticDescriptor NoAsyncFlow { get; } = Rule(
        "CCR102", "A scope with await has no async flow",
        "The code after an await leaves this scope. Pass TransactionScopeAsyncFlowOption.Enabled, or use RunAsync",
        DiagnosticSeverity.Error);

    public static DiagnosticDescriptor NotAwaited { get; } = Rule(
        "CCR103", "A task in the work is not awaited",
        "This task can still run after the transaction has ended. Await it");

    public static DiagnosticDescriptor DriverConnection { get; } = Rule(
        "CCR105", "A driver's connection writes in a request handler or after Enter",
        "'{0}' does not join the transaction here, so its writes commit on their own. Get the connection from "
        + "OpenAsync, or use CcrAmbient.EnterNothing() if that is meant");

    public static DiagnosticDescriptor NeverEnlists { get; } = Rule(
        "CCR106", "A connection that never enlists writes in a transaction",
        "'{0}' is from Source or has Enlist=false, so its writes commit on their own. Get the connection from "
        + "OpenAsync, or use a scope with Suppress if that is meant");

    private static DiagnosticDescriptor Rule(
        string id, string title, string message, DiagnosticSeverity severity = DiagnosticSeverity.Warning) => new(
        id, title, message, "Reliability", severity, isEnabledByDefault: true,
        $"The section {id} of docs/dotnet/testing.md has the fix. That page is also in the package Ccr.Analyzers.");
}
