using System.Collections.Concurrent;
using System.Data.Common;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Client;
using Ccr.EntityFrameworkCore.Runs;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Lets <see cref="ContextRuns"/> answer for the transactions of a context's connection service. Each provider has its
/// own subclass of RelationalConnection, and casts the service to it. So the overrides are generated.
/// </summary>
internal static class BranchAwareConnection
{
    private const string RunsField = "Runs";
    private const MethodAttributes Overriding =
        MethodAttributes.Public | MethodAttributes.Virtual | MethodAttributes.HideBySig;

    private static readonly ConcurrentDictionary<Type, Lazy<Type>> Subclasses = new();

    public static void AddTo(IServiceCollection services)
    {
        for (int i = 0; i < services.Count && RuntimeFeature.IsDynamicCodeSupported; i++)
        {
            if (services[i] is { IsKeyedService: false, ImplementationType: { IsPublic: true, IsSealed: false } type }
                && type.IsSubclassOf(typeof(RelationalConnection))
                && EfCoreNames.AmbientTransaction.MethodIn(type) is { IsVirtual: true, IsFinal: false } getter)
            {
                Type subclass = Subclasses.GetOrAdd(type, parent => new(() => Derive(parent, getter))).Value;
                services[i] = new ServiceDescriptor(services[i].ServiceType, subclass, services[i].Lifetime);
            }
        }
    }

    public static void Attach(IRelationalConnection connection, ContextRuns runs)
    {
        if (connection.GetType().GetField(RunsField) is { } field)
        {
            field.SetValue(connection, runs);
            runs.Connection = connection;
        }
    }

    /// <summary>Called by the generated CurrentAmbientTransaction, with the value of the provider's property.</summary>
    internal static Transaction? Ambient(Transaction? byProvider, ContextRuns? runs) =>
        runs is null ? byProvider : runs.Filter(byProvider);

    /// <summary>Called by the generated CurrentTransaction, with the value of the provider's property.</summary>
    internal static IDbContextTransaction? Current(IDbContextTransaction? byProvider, ContextRuns? runs) =>
        byProvider ?? runs?.CurrentTransaction;

    /// <summary>Called by the generated BeginTransaction, which calls the provider's if this returns null.</summary>
    internal static IDbContextTransaction? Begin(ContextRuns? runs, IsolationLevel level) =>
        runs?.TryBeginAsync(level, blocks: true, CancellationToken.None) is { } begun
            ? Blocking.Run(new ValueTask<IDbContextTransaction>(begun))
            : null;

    /// <inheritdoc cref="Begin"/>
    internal static Task<IDbContextTransaction>? BeginAsync(
        ContextRuns? runs, IsolationLevel level, CancellationToken cancellation) =>
        runs?.TryBeginAsync(level, blocks: false, cancellation);

    /// <summary>Called by the generated UseTransaction, which calls the provider's if this returns null.</summary>
    internal static IDbContextTransaction? Use(ContextRuns? runs, DbTransaction? transaction, Guid _) =>
        runs?.TryUse(transaction);

    /// <inheritdoc cref="Use"/>
    internal static Task<IDbContextTransaction>? UseAsync(
        ContextRuns? runs, DbTransaction? transaction, Guid id, CancellationToken _) =>
        Use(runs, transaction, id) is { } own ? Task.FromResult(own) : null;

    private static Type Derive(Type parent, MethodInfo getter)
    {
        TypeBuilder type = AssemblyBuilder
            .DefineDynamicAssembly(new AssemblyName(RetryingStrategy.AssemblyName), AssemblyBuilderAccess.Run)
            .DefineDynamicModule(RetryingStrategy.AssemblyName)
            .DefineType(parent.FullName!, TypeAttributes.Public | TypeAttributes.Sealed, parent);
        Array.ForEach(parent.GetConstructors(), inherited => CopyConstructor(type, inherited));

        FieldInfo runs = type.DefineField(RunsField, typeof(ContextRuns), FieldAttributes.Public);
        MethodInfo current = parent.GetProperty(nameof(IRelationalConnection.CurrentTransaction))!.GetMethod!;
        FilterResult(type, runs, getter, Ambient);
        FilterResult(type, runs, current, Current);
        AskFirst(type, runs, nameof(IRelationalConnection.BeginTransaction), Begin);
        AskFirst(type, runs, nameof(IRelationalConnection.BeginTransactionAsync), BeginAsync);
        AskFirst(type, runs, nameof(IRelationalConnection.UseTransaction), Use);
        AskFirst(type, runs, nameof(IRelationalConnection.UseTransactionAsync), UseAsync);
        return type.CreateType();
    }

    /// <summary>Generates "override => filter(base.Getter, Runs)".</summary>
    private static void FilterResult(TypeBuilder type, FieldInfo runs, MethodInfo getter, Delegate filter)
    {
        ILGenerator code = type.DefineMethod(getter.Name, Overriding, getter.ReturnType, []).GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Call, getter);
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldfld, runs);
        code.Emit(OpCodes.Call, filter.Method);
        code.Emit(OpCodes.Ret);
    }

    /// <summary>Generates "override => ask(Runs, arguments) ?? base.Method(arguments)".</summary>
    private static void AskFirst(TypeBuilder type, FieldInfo runs, string name, Delegate ask)
    {
        Type[] parameters = [.. ask.Method.GetParameters().Skip(1).Select(one => one.ParameterType)];
        MethodInfo inherited = type.BaseType!.GetMethod(name, parameters)!;
        ILGenerator code = type.DefineMethod(name, Overriding, inherited.ReturnType, parameters).GetILGenerator();
        Label end = code.DefineLabel();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldfld, runs);
        Call(ask.Method);
        code.Emit(OpCodes.Dup);
        code.Emit(OpCodes.Brtrue, end);
        code.Emit(OpCodes.Pop);
        code.Emit(OpCodes.Ldarg_0);
        Call(inherited);
        code.MarkLabel(end);
        code.Emit(OpCodes.Ret);

        void Call(MethodInfo method)
        {
            for (int i = 1; i <= parameters.Length; i++)
            {
                code.Emit(OpCodes.Ldarg_S, (byte)i);
            }

            code.Emit(OpCodes.Call, method);
        }
    }

    /// <summary>Copies a base constructor, with its parameters' default values, which the container uses too.</summary>
    private static void CopyConstructor(TypeBuilder type, ConstructorInfo inherited)
    {
        ParameterInfo[] parameters = inherited.GetParameters();
        ConstructorBuilder own = type.DefineConstructor(
            MethodAttributes.Public, CallingConventions.HasThis, [.. parameters.Select(one => one.ParameterType)]);
        ILGenerator code = own.GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        foreach (ParameterInfo parameter in parameters)
        {
            ParameterBuilder copy = own.DefineParameter(parameter.Position + 1, parameter.Attributes, parameter.Name);
            if (parameter.HasDefaultValue)
            {
                copy.SetConstant(parameter.RawDefaultValue);
            }

            code.Emit(OpCodes.Ldarg, parameter.Position + 1);
        }

        code.Emit(OpCodes.Call, inherited);
        code.Emit(OpCodes.Ret);
    }
}
