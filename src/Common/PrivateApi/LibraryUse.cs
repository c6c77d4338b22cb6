using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using static System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace Ccr.Client;

/// <summary>
/// A row of the <see cref="NameTable"/>: one purpose, and the members of one library that serve it. The methods that
/// add a member take its type as a constant "TYPE, ASSEMBLY". Their annotations make the trimmer keep the member, if
/// the program has that assembly.
/// </summary>
/// <param name="isGuarantee">True if a missing member would put data at risk, unless Ccr handled that case.</param>
/// <param name="purpose">What Ccr does with the members.</param>
/// <param name="without">
/// What happens if a member is missing. For a guarantee, that is a safe fallback or a rejection.
/// </param>
/// <param name="shared">Members of earlier rows that this row needs too.</param>
internal sealed class LibraryUse(bool isGuarantee, string purpose, string without, params NamedMember[] shared)
{
    private const MemberTypes Value = MemberTypes.Field | MemberTypes.Property;

    private readonly List<NamedMember> _members = [.. shared];
    private readonly ConcurrentDictionary<Assembly, string?> _problems = new(concurrencyLevel: 1, capacity: 3);
    private int[]? _majors;
    private int _firstMajor;

    public bool IsGuarantee => isGuarantee;

    public string Purpose => purpose;

    public string Without => without;

    public IReadOnlyList<NamedMember> Members => _members;

    /// <summary>The name of the assembly.</summary>
    public string Library => _members[0].Library;

    /// <summary>
    /// Limits the row to tested major versions. Use it for behavior that names and signatures do not show.
    /// </summary>
    public LibraryUse OnlyWithMajors(params int[] tested)
    {
        _majors = tested;
        return this;
    }

    /// <summary>Rejects the earlier major versions, whose members and spans Ccr does not know.</summary>
    public LibraryUse FromMajor(int first)
    {
        _firstMajor = first;
        return this;
    }

    public NamedMember Type([DynamicallyAccessedMembers(PublicParameterlessConstructor)] string type) =>
        Add(new(type, MemberTypes.TypeInfo, "", null));

    public NamedMember Field(
        [DynamicallyAccessedMembers(PublicFields | NonPublicFields)] string type, string name, string? of = null) =>
        Add(new(type, name == "*" ? MemberTypes.Field : Value, name, of));

    public NamedMember Property(
        [DynamicallyAccessedMembers(PublicProperties | NonPublicProperties)] string type, string name,
        string? of = null) => Add(new(type, Value, name, of));

    public NamedMember Method(
        [DynamicallyAccessedMembers(PublicMethods | NonPublicMethods)] string type, string name,
        string? parameters = null) => Add(new(type, MemberTypes.Method, name, parameters));

    public NamedMember Event([DynamicallyAccessedMembers(PublicEvents)] string type, string name, string handler) =>
        Add(new(type, MemberTypes.Event, name, handler));

    public NamedMember Constructor(
        [DynamicallyAccessedMembers(PublicConstructors | NonPublicConstructors)] string type,
        string? parameters = null) => Add(new(type, MemberTypes.Constructor, ".ctor", parameters));

    /// <summary>Null if the program does not have this row's library.</summary>
    public Assembly? LoadLibrary() => _members.Select(static one => one.LoadType()?.Assembly)
        .FirstOrDefault(static library => library is not null);

    public bool IsTestedWith(Assembly library) => _majors?.Contains(library.GetName().Version!.Major) != false;

    /// <summary>
    /// Describes a missing member, or an old or untested version, and its effect. Null if the library has no such
    /// problem, or is not this row's library.
    /// </summary>
    public string? ProblemIn(Assembly library) =>
        _problems.GetOrAdd(library, static (key, self) => self.Check(key), this);

    /// <summary>Calls <see cref="ProblemIn"/> for the assembly of an object's class.</summary>
    public string? ProblemOf(object instance) => ProblemIn(instance.GetType().Assembly);

    /// <summary>Rejects the feature if the library lacks a member.</summary>
    public void Require(Assembly? library)
    {
        if (library is not null && ProblemIn(library) is { } problem)
        {
            throw new NotSupportedException(problem);
        }
    }

    public string WarningFor(string version) =>
        $"Ccr does not find the private members that it knows in {version}. {without} Update Ccr.";

    private string? Check(Assembly library) => library.GetName().Name != Library ? null
        : library.GetName().Version is { } version && version.Major < _firstMajor
            ? $"Ccr needs {Library} {_firstMajor} or later, and this program has {version}. {without} Update {Library}."
        : !IsTestedWith(library) ? $"Ccr was not tested with {library.FullName}. {without}"
        : _members.FindAll(one => one.IsMissingFrom(library)) is [_, ..] missing
            ? WarningFor($"{library.FullName}: {string.Join(", ", missing)}")
        : null;

    private NamedMember Add(NamedMember member)
    {
        _members.Add(member);
        return member;
    }
}
