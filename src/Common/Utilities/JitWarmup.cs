using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Ccr.Client;

/// <summary>
/// Compiles code ahead of its first use. An application's start and an ARTEMIS failover would otherwise spend most of
/// their time in the JIT compiler. It does nothing in native code.
/// </summary>
internal static class JitWarmup
{
    private const BindingFlags All = BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic
        | BindingFlags.Instance | BindingFlags.Static;

    /// <summary>Compiles a whole assembly.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "What was trimmed away is not run either.")]
    internal static void CompileAll(Assembly assembly, CancellationToken cancellation)
    {
        if (RuntimeFeature.IsDynamicCodeCompiled)
        {
            Compile(assembly.GetTypes().Where(type => !type.IsNested), cancellation);
        }
    }

    /// <summary>Compiles the methods of some types, with their nested types, lambdas and state machines.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "What was trimmed away is not run either.")]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "What was trimmed away is not run either.")]
    internal static void Compile(IEnumerable<Type> types, CancellationToken cancellation)
    {
        if (!RuntimeFeature.IsDynamicCodeCompiled)
        {
            return;
        }

        foreach (Type type in types)
        {
            if (type.ContainsGenericParameters || cancellation.IsCancellationRequested)
            {
                continue;
            }

            Compile(type.GetNestedTypes(All), cancellation);
            foreach (MethodBase method in type.GetMethods(All).Concat<MethodBase>(type.GetConstructors(All)))
            {
                if (!method.ContainsGenericParameters && method.GetMethodBody() is not null)
                {
                    RuntimeHelpers.PrepareMethod(method.MethodHandle);
                }
            }
        }
    }
}
