using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Loader;
using Microsoft.AspNetCore.Http;
using Mono.Cecil;
using Mono.Cecil.Cil;

namespace Ccr.ApplicationSimulation.Scheduling;

/// <summary>Marks a method that is called instead of one of .NET. An extension method replaces an instance's.</summary>
/// <param name="type">The name of the type that declares the replaced method.</param>
/// <param name="name">The name of that method, if it differs.</param>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
internal sealed class ReplacesAttribute(string type, string? name) : Attribute
{
    public ReplacesAttribute(Type type, string? name = null)
        : this(type.Name, name)
    {
    }

    public string Type => type;

    public string? Name => name;
}

/// <summary>
/// Loads the product, Polly and this program with their calls of threads, clocks, random numbers and sockets redirected
/// to the simulation. So the product needs no seam, and the simulator runs the code that users run.
/// </summary>
internal sealed class RewritingContext : AssemblyLoadContext
{
    private readonly ILookup<string, (string Signature, MethodInfo Method)> _redirects = (
        from type in new[] { typeof(ThreadRedirects), typeof(MachineRedirects), typeof(NetworkRedirects) }
        from method in type.GetMethods()
        from replaced in method.GetCustomAttributes<ReplacesAttribute>()
        let parameters = method.GetParameters().Skip(method.IsDefined(typeof(ExtensionAttribute)) ? 1 : 0)
        let signature = SignatureOf(replaced.Name ?? method.Name, parameters.Select(one => one.ParameterType.Name))
        select (replaced.Type, Redirect: (signature, method))).ToLookup(one => one.Type, one => one.Redirect);

    protected override Assembly? Load(AssemblyName assemblyName)
    {
        string path = Path.Combine(AppContext.BaseDirectory, $"{assemblyName.Name}.dll");
        if (assemblyName.Name?.Split('.')[0] is not ("Ccr" or "Polly") || !File.Exists(path))
        {
            return null;
        }

        using DefaultAssemblyResolver resolver = new();
        resolver.AddSearchDirectory(AppContext.BaseDirectory);
        resolver.AddSearchDirectory(RuntimeEnvironment.GetRuntimeDirectory());
        resolver.AddSearchDirectory(Path.GetDirectoryName(typeof(HttpContext).Assembly.Location));
        using ModuleDefinition module = ModuleDefinition.ReadModule(path, new() { AssemblyResolver = resolver });
        foreach (TypeDefinition type in module.GetTypes().Where(type => !IsOfScheduler(type)))
        {
            Rewrite(type);
        }

        using MemoryStream image = new();
        module.Write(image);
        image.Position = 0;
        return LoadFromStream(image);
    }

    private static string SignatureOf(string name, IEnumerable<string> parameters) =>
        $"{name}({string.Join(',', parameters)})";

    private static bool IsOfScheduler(TypeDefinition type) =>
        type.IsNested ? IsOfScheduler(type.DeclaringType) : type.Namespace == typeof(Scheduler).Namespace;

    private void Rewrite(TypeDefinition type)
    {
        foreach (FieldDefinition field in type.Fields)
        {
            field.IsInitOnly &=
                !SimulatedProcess.Statics.Any(one => one.Type == type.FullName && one.Field == field.Name);
        }

        foreach (Instruction call in type.Methods.Where(one => one.HasBody).SelectMany(one => one.Body.Instructions))
        {
            if (call.OpCode.FlowControl == FlowControl.Call && call.Operand is MethodReference callee
                && (callee.Name != ".ctor" || call.OpCode == OpCodes.Newobj)
                && _redirects.Contains(callee.DeclaringType.Name) && RedirectOf(callee) is { } redirect)
            {
                (call.OpCode, call.Operand) = (OpCodes.Call, redirect);
            }
        }
    }

    private MethodReference? RedirectOf(MethodReference callee)
    {
        string signature = SignatureOf(callee.Name, callee.Parameters.Select(one => one.ParameterType.Name));
        if (_redirects[callee.DeclaringType.Name].FirstOrDefault(one => one.Signature == signature).Method
            is not { } method)
        {
            return null;
        }

        MethodReference redirect = callee.Module.ImportReference(method);
        if ((callee as IGenericInstance ?? callee.DeclaringType as IGenericInstance) is not { } generic)
        {
            return redirect;
        }

        GenericInstanceMethod instance = new(redirect);
        generic.GenericArguments.ToList().ForEach(instance.GenericArguments.Add);
        return instance;
    }
}
