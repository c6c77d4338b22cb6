using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Commands and batches that are instances of Npgsql's classes, so that casts to those work, and that are executed
/// through a <see cref="ManagedStatement"/>. The subclasses are generated, because this library references no driver
/// (docs/internals/adr/0016).
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = NeededMembers)]
[UnconditionalSuppressMessage("Trimming", "IL2067", Justification = NeededMembers)]
[UnconditionalSuppressMessage("Trimming", "IL2072", Justification = NeededMembers)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = NeededMembers)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = NeededMembers)]
internal sealed class DriverSubclass(DriverSubclass.Maker command, DriverSubclass.Maker batch)
{
    private const string NeededMembers = "NpgsqlNames.Subclasses and the attributes of Generate keep them.";
    private const string AssemblyName = "Ccr.Resources.Xa.Generated";
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly ConditionalWeakTable<Type, Lazy<DriverSubclass?>> Known = [];
    private static readonly string[] Accessors =
        ["get_DbConnection", "set_DbConnection", "get_DbTransaction", "set_DbTransaction"];

    internal delegate IDriverStatement Maker(DbConnection borrowed, ManagedStatement statement);

    /// <summary>
    /// Returns the subclasses for a driver. Null if its classes are sealed or missing, or if no code can be generated
    /// (native AOT).
    /// </summary>
    public static DriverSubclass? For(DbConnection borrowed) =>
        Known.GetValue(borrowed.GetType(), static type => new Lazy<DriverSubclass?>(() => Generate(type))).Value;

    /// <summary>Creates a command whose Connection property returns the owner.</summary>
    public DbCommand CreateCommand(IStatementOwner owner, DbConnection borrowed)
    {
        ManagedStatement statement = new(owner, borrowed);
        return (DbCommand)(statement.Driver = command(borrowed, statement));
    }

    public DbBatch CreateBatch(IStatementOwner owner, DbConnection borrowed)
    {
        ManagedStatement statement = new(owner);
        return (DbBatch)(statement.Driver = batch(borrowed, statement));
    }

    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicMethods, typeof(ManagedStatement))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicMethods, typeof(IDriverStatement))]
    private static DriverSubclass? Generate(Type connection)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported
            || NpgsqlNames.NewCommand.In(connection.Assembly)
                is not ConstructorInfo { DeclaringType.IsSealed: false } command
            || NpgsqlNames.NewBatch.In(connection.Assembly)
                is not ConstructorInfo { DeclaringType.IsSealed: false } batch)
        {
            return null;
        }

        try
        {
            ModuleBuilder module = AssemblyBuilder
                .DefineDynamicAssembly(new AssemblyName(AssemblyName), AssemblyBuilderAccess.Run)
                .DefineDynamicModule(AssemblyName);
            return new DriverSubclass(Derive(module, command, connection), Derive(module, batch, connection));
        }
        catch (Exception e) when (e is TypeLoadException or InvalidOperationException or NotSupportedException)
        {
            return null;
        }
    }

    private static Maker Derive(ModuleBuilder module, ConstructorInfo constructor, Type connection)
    {
        Type parent = constructor.DeclaringType!;
        TypeBuilder type = module.DefineType(
            $"{AssemblyName}.{parent.Name}", TypeAttributes.Sealed, parent, [typeof(IDriverStatement)]);
        FieldBuilder statement = type.DefineField("_statement", typeof(ManagedStatement), FieldAttributes.Private);
        foreach (MethodInfo declared in typeof(IDriverStatement).GetMethods().Where(method => method.IsAbstract))
        {
            MethodInfo inherited = Virtual(parent, declared.Name);
            Forward(type, inherited, statement);
            Call(Override(type, declared, $"Driver{declared.Name}"), inherited).Emit(OpCodes.Ret);
        }

        foreach (string accessor in Accessors)
        {
            Forward(type, Virtual(parent, accessor), statement);
        }

        MethodInfo dispose = Virtual(parent, nameof(IDisposable.Dispose));
        ILGenerator code = Call(Override(type, dispose, "ManagedDispose"), dispose);
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldfld, statement);
        code.Emit(OpCodes.Callvirt, typeof(ManagedStatement).GetMethod(nameof(ManagedStatement.MarkDisposed))!);
        code.Emit(OpCodes.Ret);

        DefineMaker(type, DefineConstructor(type, constructor, connection, statement));
        return type.CreateType().GetMethod("Make")!.CreateDelegate<Maker>();
    }

    private static MethodInfo Virtual(Type parent, string name) =>
        parent.GetMethods(Instance).Single(method => method.Name == name && method.IsVirtual && !method.IsFinal
            && method.GetBaseDefinition().DeclaringType!.Assembly != parent.Assembly);

    /// <summary>Begins the body of an override, with "this" on the stack.</summary>
    private static ILGenerator Override(TypeBuilder type, MethodInfo declared, string name)
    {
        MethodBuilder method = type.DefineMethod(
            name, MethodAttributes.Private | MethodAttributes.Virtual | MethodAttributes.Final
                | MethodAttributes.NewSlot | MethodAttributes.HideBySig,
            declared.ReturnType, [.. declared.GetParameters().Select(parameter => parameter.ParameterType)]);
        type.DefineMethodOverride(method, declared.GetBaseDefinition());
        ILGenerator code = method.GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        return code;
    }

    /// <summary>Overrides a method with a call of ManagedStatement's method of the same name.</summary>
    private static void Forward(TypeBuilder type, MethodInfo inherited, FieldInfo statement)
    {
        ILGenerator code = Override(type, inherited, $"Managed{inherited.Name}");
        code.Emit(OpCodes.Ldfld, statement);
        Call(code, typeof(ManagedStatement).GetMethod(inherited.Name)!).Emit(OpCodes.Ret);
    }

    /// <summary>A non-virtual call that passes all arguments on.</summary>
    private static ILGenerator Call(ILGenerator code, MethodInfo target)
    {
        for (byte i = 1; i <= target.GetParameters().Length; i++)
        {
            code.Emit(OpCodes.Ldarg_S, i);
        }

        code.Emit(OpCodes.Call, target);
        return code;
    }

    /// <summary>Both classes have a constructor that takes a connection and one argument that may be null.</summary>
    private static ConstructorBuilder DefineConstructor(
        TypeBuilder type, ConstructorInfo inherited, Type connection, FieldInfo statement)
    {
        ConstructorBuilder constructor = type.DefineConstructor(
            MethodAttributes.Public, CallingConventions.Standard, [typeof(DbConnection), typeof(ManagedStatement)]);
        ILGenerator code = constructor.GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldarg_2);
        code.Emit(OpCodes.Stfld, statement);
        code.Emit(OpCodes.Ldarg_0);
        foreach (ParameterInfo parameter in inherited.GetParameters())
        {
            code.Emit(parameter.ParameterType == connection ? OpCodes.Ldarg_1 : OpCodes.Ldnull);
            code.Emit(OpCodes.Castclass, parameter.ParameterType);
        }

        code.Emit(OpCodes.Call, inherited);
        code.Emit(OpCodes.Ret);
        return constructor;
    }

    private static void DefineMaker(TypeBuilder type, ConstructorInfo constructor)
    {
        ILGenerator code = type.DefineMethod(
            "Make", MethodAttributes.Public | MethodAttributes.Static, typeof(IDriverStatement),
            [typeof(DbConnection), typeof(ManagedStatement)]).GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldarg_1);
        code.Emit(OpCodes.Newobj, constructor);
        code.Emit(OpCodes.Ret);
    }
}
