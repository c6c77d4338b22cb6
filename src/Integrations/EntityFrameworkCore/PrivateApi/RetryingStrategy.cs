using System.Collections.Concurrent;
using System.Data.Common;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.EntityFrameworkCore.Runs;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Adapts the execution strategy of EnableRetryOnFailure. The adapter also retries Ccr's transient errors, with the
/// strategy's limits and delays. In RunAsync the adapter retries nothing, and RunAsync retries those errors instead.
/// Programs cast the strategy to the provider's class, so the adapter is a generated subclass of that class.
/// </summary>
internal static class RetryingStrategy
{
    internal const string AssemblyName = "Ccr.EntityFrameworkCore.Generated";

    private const string RunsField = "Runs";

    private static readonly ConcurrentDictionary<Type, Lazy<(Type Type, FieldInfo[] Fields)>> Subclasses = new();

    /// <summary>Wraps a retrying strategy that has not been adapted.</summary>
    public static IExecutionStrategy WrapIfOwn(IExecutionStrategy strategy, ContextRuns runs) =>
        strategy is ExecutionStrategy own && !own.GetType().Assembly.IsDynamic ? new OwnStrategy(own, runs) : strategy;

    /// <summary>Called by the generated override of ShouldRetryOn, with the provider's result.</summary>
    internal static bool ShouldRetryOn(bool byProvider, Exception? error, ContextRuns runs)
    {
        if (!IsInRun(runs))
        {
            return byProvider || IsTransient(error);
        }

        if (byProvider && error is not null)
        {
            TransientErrors.Mark(error);
        }

        return false;
    }

    /// <summary>
    /// False in RunAsync, where the adapter skips OnFirstExecution, because that method would reject the transaction.
    /// </summary>
    internal static bool ChecksTransaction(ContextRuns runs) => !IsInRun(runs);

    /// <summary>Also true in an inner scope with RequiresNew, whose errors RunAsync retries too.</summary>
    private static bool IsInRun(ContextRuns runs)
    {
        WorkPlace place = TransactionContext.Locate();
        return RunMembers.At(place) is not null || (RunAttempt.Current is not null && place.Scope is not null)
            || runs.LostRun is not null;
    }

    /// <summary>
    /// A failed commit is not retried, as without Ccr. The contexts have accepted their changes by then, so a second
    /// attempt with them would save nothing, and succeed.
    /// </summary>
    private static bool IsTransient(Exception? error) =>
        error is (CcrException { IsTransient: true } and not CcrRolledBackException)
            or XaSessionEndedException { IsTransient: true }
            or XaSessionEndedException { InnerException: DbException { IsTransient: true } };

    private static IExecutionStrategy Adapt(IExecutionStrategy provider, ContextRuns runs)
    {
        (Type type, FieldInfo[] fields) = Subclasses.GetOrAdd(provider.GetType(), static parent => new(
            () => (Derive(parent), [.. FieldsOf(parent)]))).Value;
        object adapter = RuntimeHelpers.GetUninitializedObject(type);
        Array.ForEach(fields, field => field.SetValue(adapter, field.GetValue(provider)));
        type.GetField(RunsField)!.SetValue(adapter, runs);
        return (IExecutionStrategy)adapter;
    }

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? []
        : EfCoreNames.StrategyFields.AllIn(type).Cast<FieldInfo>().Where(one => !one.IsStatic)
            .Concat(FieldsOf(type.BaseType));

    private static Type Derive(Type parent)
    {
        EfCoreNames.Retries.Require(typeof(ExecutionStrategy).Assembly);
        TypeBuilder type = AssemblyBuilder
            .DefineDynamicAssembly(new AssemblyName(AssemblyName), AssemblyBuilderAccess.Run)
            .DefineDynamicModule(AssemblyName).DefineType(parent.Name, TypeAttributes.Sealed, parent);
        type.DefineConstructor(MethodAttributes.Private, CallingConventions.HasThis, [])
            .GetILGenerator().ThrowException(typeof(NotSupportedException)); // instances are copies
        FieldInfo runs = type.DefineField(RunsField, typeof(ContextRuns), FieldAttributes.Public);

        ILGenerator code = Override(EfCoreNames.ShouldRetryOn, out MethodInfo inherited);
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldarg_1);
        code.Emit(OpCodes.Call, inherited);
        code.Emit(OpCodes.Ldarg_1);
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldfld, runs);
        code.Emit(OpCodes.Call, new Func<bool, Exception?, ContextRuns, bool>(ShouldRetryOn).Method);
        code.Emit(OpCodes.Ret);

        code = Override(EfCoreNames.OnFirstExecution, out inherited);
        Label end = code.DefineLabel();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldfld, runs);
        code.Emit(OpCodes.Call, new Func<ContextRuns, bool>(ChecksTransaction).Method);
        code.Emit(OpCodes.Brfalse, end);
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Call, inherited);
        code.MarkLabel(end);
        code.Emit(OpCodes.Ret);
        return type.CreateType();

        ILGenerator Override(NamedMember member, out MethodInfo method)
        {
            method = member.MethodIn(parent)!;
            MethodBuilder own = type.DefineMethod(
                method.Name, MethodAttributes.Public | MethodAttributes.Virtual | MethodAttributes.HideBySig,
                method.ReturnType, [.. method.GetParameters().Select(parameter => parameter.ParameterType)]);
            return own.GetILGenerator();
        }
    }

    /// <summary>
    /// Adapts only the provider's strategies. An application's own strategy decides for itself what it retries. It
    /// keeps its class outside RunAsync, where a program may cast it.
    /// </summary>
    internal sealed class Factory(IExecutionStrategyFactory provider, IDbContextOptions options, ContextRuns runs)
        : IExecutionStrategyFactory
    {
        public IExecutionStrategy Create()
        {
            IExecutionStrategy strategy = provider.Create();
            if (strategy is ExecutionStrategy && strategy.GetType() is { IsSealed: false, IsPublic: true } type
                && IsOfProvider(type.Assembly) && RuntimeFeature.IsDynamicCodeSupported)
            {
                return Adapt(strategy, runs);
            }

            return RunMembers.Current is null ? strategy : WrapIfOwn(strategy, runs);
        }

        /// <summary>Version 11 of Npgsql's provider has no factory of its own.</summary>
        private bool IsOfProvider(Assembly assembly) => assembly == provider.GetType().Assembly
            || options.Extensions.Any(one => one.Info.IsDatabaseProvider && one.GetType().Assembly == assembly);
    }
}
