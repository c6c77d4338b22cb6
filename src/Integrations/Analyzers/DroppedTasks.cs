using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

/// <summary>CCR103: follows each task that a region starts, to see whether the region can wait for it.</summary>
internal sealed class DroppedTasks(Region region)
{
    /// <summary>Methods of .NET that start no work. Their result stands for the tasks that they are given.</summary>
    private static readonly string[] Adapters =
    [
        "ConfigureAwait", "AsTask", "WaitAsync", "Unwrap", "ContinueWith", "WhenAll", "WhenAny", "ToList", "ToArray",
        "Where", "Concat", "Append", "GetAwaiter", "Delay", "FromResult", "Dequeue", "Pop",
    ];

    /// <summary>In a work every task counts, because a retry starts it again. In a scope, one that writes.</summary>
    public IEnumerable<Diagnostic> Find() => region.Kind == RegionKind.Request ? [] :
        from task in region.Operations
        where IsAsyncVoid(task) || (Starts(task) && IsDropped(task, task, 0))
        where region.Kind == RegionKind.Work || Statements.Writes(task)
        select Diagnostic.Create(Rules.NotAwaited, task.Syntax.GetLocation());

    private static bool IsAsyncVoid(IOperation operation) =>
        ((operation as IAnonymousFunctionOperation)?.Symbol ?? (operation as IInvocationOperation)?.TargetMethod
            ?? (operation as IMethodReferenceOperation)?.Method) is { IsAsync: true, ReturnsVoid: true };

    private static bool Starts(IOperation operation) => operation is IInvocationOperation call && HasTasks(call.Type)
        && (!IsAdapter(call) || (call.TargetMethod.Name == "ContinueWith" && call.Arguments.Any(Statements.Writes)));

    private static bool IsAdapter(IInvocationOperation call) =>
        Adapters.Contains(call.TargetMethod.Name) && call.TargetMethod.IsIn("System");

    private static bool IsTask(ITypeSymbol? type) =>
        type?.Name is "Task" or "ValueTask" or "ConfiguredTaskAwaitable" or "ConfiguredValueTaskAwaitable"
        && type.IsIn("System");

    private static bool HasTasks(ITypeSymbol? type) => IsTask(type) || type switch
    {
        IArrayTypeSymbol array => IsTask(array.ElementType),
        INamedTypeSymbol named => named.TypeArguments.Any(IsTask) && named.IsIn("System.Collections"),
        _ => false,
    };

    private static bool Adds(IInvocationOperation call) => call.TargetMethod.IsIn("System.Collections")
        && call.TargetMethod.Name is "Add" or "AddRange" or "Enqueue" or "Push";

    /// <summary>True if this use of the task leads to no wait. An unknown use may wait.</summary>
    private bool IsDropped(IOperation use, IOperation task, int depth) => depth < Values.DepthMax && use.Parent switch
    {
        IExpressionStatementOperation => true,
        IConditionalAccessOperation access => access.WhenNotNull == use && IsDropped(access, task, depth),
        IConversionOperation or IConditionalOperation or ICoalesceOperation or ISwitchExpressionArmOperation
            or ISwitchExpressionOperation or IArrayInitializerOperation or IArrayCreationOperation or ISpreadOperation
            or ICollectionExpressionOperation or IArgumentOperation => IsDropped(use.Parent, task, depth),
        IAwaitOperation awaited => HasTasks(awaited.Type) && IsDropped(awaited, task, depth),
        IPropertyReferenceOperation { Property.Name: "IsCompleted" or "Status" or "Id" or "Count" or "Length" } state =>
            !state.Ancestors().OfType<IWhileLoopOperation>().Any(),
        IVariableInitializerOperation { Parent: IVariableDeclaratorOperation to } => IsUnused(to.Symbol, task, depth),
        IAssignmentOperation to => to.Target == use || to.Target is IDiscardOperation
            || (IsUnused(to.Target, task, depth) && IsDropped(to, task, depth)),
        IInvocationOperation { TargetMethod.Name: "WhenAny" } any => Statements.Writes(task)
            && IsDropped(any, task, depth),
        IInvocationOperation call when IsAdapter(call) => IsDropped(call, task, depth),
        IInvocationOperation call when Adds(call) => call.Instance == use || IsUnused(call.Instance, task, depth),
        IReturnOperation result => LeavesRegion(result),
        _ => false,
    };

    /// <summary>Other code may wait for a task in another object, or in a list that the region was given.</summary>
    private bool IsUnused(IOperation? holder, IOperation task, int depth) => holder switch
    {
        ILocalReferenceOperation local => IsUnused(local.Local, task, depth),
        IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.ImplicitReceiver } =>
            holder.Ancestors().OfType<IObjectCreationOperation>().FirstOrDefault() is { } list
            && IsDropped(list, task, depth),
        IFieldReferenceOperation { Field.DeclaredAccessibility: Accessibility.Private } own =>
            IsUnused(own.Field, task, depth) && Statements.Writes(task),
        _ => false,
    };

    /// <summary>
    /// A wait also counts in an inner RunAsync, and under Suppress. An entered transaction outlives its region, so
    /// any wait in the method counts there.
    /// </summary>
    private bool IsUnused(ISymbol variable, IOperation task, int depth) => region.Operations
        .Where(one => !region.Operations.Contains(one.Parent!))
        .SelectMany(one => (region.Kind == RegionKind.Entered ? one.Root() : one).Descendants())
        .Where(one => one.Names(variable)).All(one => IsDropped(one, task, depth + 1));

    /// <summary>RunAsync waits for the work's own task, but not for its result. A scope waits for neither.</summary>
    private bool LeavesRegion(IReturnOperation result)
    {
        IOperation function = result.Function();
        if (region.Kind != RegionKind.Work)
        {
            return region.Kind == RegionKind.Scope && function == region.Start.Function();
        }

        return function == region.Start
            && result.SemanticModel?.GetEnclosingSymbol(result.Syntax.SpanStart) is IMethodSymbol
            {
                ReturnType: INamedTypeSymbol returned,
            }
            && returned.TypeArguments.Any(HasTasks);
    }
}
