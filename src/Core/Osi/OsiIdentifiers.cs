namespace Ccr.Osi;

/// <summary>The abstract syntaxes that Ccr knows.</summary>
internal enum Syntax
{
    Acse,
    Ccr,
    Profile,
    Link,
}

/// <summary>The object identifiers of the standards, and Ccr's own below a configurable arc.</summary>
internal sealed class OsiIdentifiers(ObjectId arc)
{
    /// <summary>Below the enterprise number that RFC 5612 reserves for documentation.</summary>
    public const string DefaultArc = "1.3.6.1.4.1.32473.9804";

    private readonly ObjectId[] _syntaxes = [Known("2.2.1.0.1"), Known("2.7.2.1.2"), arc.Child(2), arc.Child(4)];

    public static OsiIdentifiers Default { get; } = new(Known(DefaultArc));

    /// <summary>The only transfer syntax.</summary>
    public static ObjectId Ber { get; } = Known("2.1.1");

    public ObjectId ApplicationContext { get; } = arc.Child(1);

    public ObjectId NameOf(Syntax syntax) => _syntaxes[(int)syntax];

    public Syntax? SyntaxOf(ObjectId name) => Array.IndexOf(_syntaxes, name) is >= 0 and int at ? (Syntax)at : null;

    private static ObjectId Known(string dotted) => ObjectId.Parse(dotted)!.Value;
}
