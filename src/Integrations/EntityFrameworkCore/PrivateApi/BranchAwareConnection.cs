using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Hides the scope of a handler's RunAsync from a context with UseCcr, whose connection joins the branch anyway. EF
/// Core rejects BeginTransaction in a scope, and a handler may call it. Each provider has its own subclass of
/// RelationalConnection, so the override of CurrentAmbientTransaction is generated.
/// </summary>
internal static class BranchAwareConnection
{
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

    /// <summary>Called by the generated override, with the value of the provider's property.</summary>
    internal static Transaction? Filter(Transaction? byProvider) =>
        TransactionContext.Locate() is WorkPlace.HandlerRun ? null : byProvider;

    private static Type Derive(Type parent, MethodInfo getter)
    {
        TypeBuilder type = AssemblyBuilder
            .DefineDynamicAssembly(new AssemblyName(RetryingStrategy.AssemblyName), AssemblyBuilderAccess.Run)
            .DefineDynamicModule(RetryingStrategy.AssemblyName)
            .DefineType(parent.FullName!, TypeAttributes.Public | TypeAttributes.Sealed, parent);
        Array.ForEach(parent.GetConstructors(), inherited => CopyConstructor(type, inherited));

        ILGenerator code = type.DefineMethod(
            getter.Name, MethodAttributes.Public | MethodAttributes.Virtual | MethodAttributes.HideBySig,
            getter.ReturnType, []).GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Call, getter);
        code.Emit(OpCodes.Call, new Func<Transaction?, Transaction?>(Filter).Method);
        code.Emit(OpCodes.Ret);
        return type.CreateType();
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
