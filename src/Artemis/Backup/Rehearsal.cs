using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Ccr.Artemis;

/// <summary>
/// A take-over runs its code for the first time, while callers wait: most of its time would go to the compiler. So who
/// stands by has this library compiled beforehand. Native code needs none of that.
/// </summary>
internal static class Rehearsal
{
    private const BindingFlags All = BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic
        | BindingFlags.Instance | BindingFlags.Static;

    /// <summary>Compiles the methods of some types, and of those within them.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "What was trimmed away is not run either.")]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "What was trimmed away is not run either.")]
    internal static void Compile(Func<string, bool> isWanted, CancellationToken cancellation)
    {
        if (!RuntimeFeature.IsDynamicCodeCompiled)
        {
            return;
        }

        foreach (Type type in typeof(Rehearsal).Assembly.GetTypes())
        {
            if (type.Namespace != typeof(Rehearsal).Namespace || type.ContainsGenericParameters
                || !isWanted(type.FullName!) || cancellation.IsCancellationRequested)
            {
                continue;
            }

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
