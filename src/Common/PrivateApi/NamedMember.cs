using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Ccr.Client;

/// <summary>
/// A member or a type in the <see cref="NameTable"/>. The startup check and the code that uses the member make the same
/// lookup. A member is also found in another driver's class, if it has the same name and signature there.
/// </summary>
/// <param name="declaringType">"TYPE, ASSEMBLY".</param>
/// <param name="kind">TypeInfo stands for the type itself.</param>
/// <param name="name">"*" stands for all members of that kind.</param>
/// <param name="signature">
/// The type name of a field or property, or the type names of the parameters. Null matches any signature.
/// </param>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Kept)]
[UnconditionalSuppressMessage("Trimming", "IL2057", Justification = Kept)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Kept)]
internal sealed class NamedMember(string declaringType, MemberTypes kind, string name, string? signature)
{
    private const string Kept = "The annotated parameters of LibraryUse keep each member of the table.";

    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public
        | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private Version? _since, _before;

    public string Name => name;

    public string TypeName => field ??= declaringType[..Comma];

    public string Library => declaringType[(Comma + 2)..];

    private int Comma => declaringType.IndexOf(',', StringComparison.Ordinal);

    private string ShortTypeName => field ??= TypeName[(TypeName.LastIndexOf('.') + 1)..];

    private ConcurrentDictionary<Type, Found> Known => field ??= new(concurrencyLevel: 1, capacity: 3);

    /// <summary>
    /// Sets the first version that has the member. Earlier versions also lack the feature that needs the member.
    /// </summary>
    public NamedMember Since(int major, int minor = 0, int build = 0)
    {
        _since = new(major, minor, build);
        return this;
    }

    /// <summary>Sets the first major version that has another member in its place.</summary>
    public NamedMember Before(int major)
    {
        _before = new(major, 0, 0);
        return this;
    }

    public bool IsMissingFrom(Assembly library) =>
        (TypeIn(library) is not { } type || (kind != MemberTypes.TypeInfo && Search(type) is null))
        && (_since is null || library.GetName().Version >= _since)
        && (_before is null || library.GetName().Version < _before);

    public Type? TypeIn(Assembly library) => library.GetType(TypeName);

    /// <summary>Loads the library, and returns the type. Null if the program does not have the library.</summary>
    public Type? LoadType() => Type.GetType(declaringType);

    public bool IsTypeOf(object? instance) => instance?.GetType().FullName == TypeName;

    /// <summary>True for a type of this name in any namespace.</summary>
    public bool IsNameOf(Type? type) => type?.Name == ShortTypeName;

    public MemberInfo? In(Type? type) => Find(type)?.Member;

    public MemberInfo? In(Assembly library) => In(TypeIn(library));

    /// <summary>The method, or the getter of the property.</summary>
    public MethodInfo? MethodIn(Type? type) => Find(type)?.Method;

    /// <summary>All matching members that the type itself declares.</summary>
    public MemberInfo[] AllIn(Type type) => Array.FindAll(type.GetMember(name, kind, Declared), HasSignature);

    /// <summary>An invoker of the method, which does not wrap exceptions. Null if the owner lacks the method.</summary>
    public MethodInvoker? InvokerFor(object owner) => Find(owner.GetType())!.Invoker;

    /// <summary>The value of the field or property. Null if the owner is null, or lacks the member.</summary>
    public object? ValueOf(object? owner) => Find(owner?.GetType())?.Read(owner);

    public object? StaticValueIn(Type? type) => Find(type)?.Read(null);

    /// <summary>Does nothing if the owner lacks the member.</summary>
    public void SetValue(object owner, object? value)
    {
        MemberInfo? member = In(owner.GetType());
        (member as FieldInfo)?.SetValue(owner, value);
        (member as PropertyInfo)?.SetValue(owner, value);
    }

    public override string ToString() => kind == MemberTypes.TypeInfo ? ShortTypeName : $"{ShortTypeName}.{name}";

    private Found? Find(Type? type) =>
        type is null ? null : Known.GetOrAdd(type, static (key, self) => new(self.Search(key)), this);

    private MemberInfo? Search(Type type) => AllIn(type) is [var first, ..] ? first
        : kind != MemberTypes.Constructor && type.BaseType is { } parent ? Search(parent)
        : null;

    private bool HasSignature(MemberInfo member) => signature is null || signature == member switch
    {
        FieldInfo value => value.FieldType.Name,
        PropertyInfo value => value.PropertyType.Name,
        EventInfo raised => raised.EventHandlerType?.Name,
        _ => string.Join(", ", Array.ConvertAll(((MethodBase)member).GetParameters(), one => one.ParameterType.Name)),
    };

    private sealed class Found(MemberInfo? member)
    {
        public MemberInfo? Member { get; } = member;

        public MethodInfo? Method { get; } = member as MethodInfo ?? (member as PropertyInfo)?.GetMethod;

        public MethodInvoker? Invoker => Method is null ? null : field ??= MethodInvoker.Create(Method);

        public object? Read(object? owner) =>
            Member is FieldInfo value ? value.GetValue(owner) : Invoker?.Invoke(owner);
    }
}
