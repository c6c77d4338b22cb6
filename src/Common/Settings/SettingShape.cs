using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Ccr.Protocol;
using Ccr.Transport;

namespace Ccr.Client.Settings;

/// <summary>The schema of one configuration key: a value, a section, a list, or named entries.</summary>
internal sealed record SettingShape
{
    private const DynamicallyAccessedMemberTypes Properties = DynamicallyAccessedMemberTypes.PublicProperties;

    /// <summary>Accepts anything, because another reader validates the key.</summary>
    public static SettingShape Any { get; } = new();

    public static SettingShape Text { get; } = new() { ValueType = typeof(string), Example = "\"...\"" };

    public static SettingShape Number { get; } = new() { ValueType = typeof(int), Example = "NUMBER" };

    public static SettingShape TextList { get; } = new() { Entry = Text, IsList = true, Example = "[ \"...\" ]" };

    public static SettingShape Access { get; } = Of(typeof(AccessOptions))
        .With(Text with { Example = "\"ledger, @dba\"" }, "Look", "Begin", "Serve", "Resolve");

    /// <summary>The manager's PartnerOptions. Native code cannot reflect on the values of a dictionary.</summary>
    public static SettingShape Partner { get; } = Section()
        .With(Text, "Title", "Qualifier", "Address", "TransportSelector", "SessionSelector", "PresentationSelector")
        .With(TextList, "Servers", "Begins")
        .With(Number, "TimeoutMs");

    /// <summary>The type of a single value.</summary>
    public Type? ValueType { get; private init; }

    /// <summary>The settings of a section.</summary>
    public IReadOnlyDictionary<string, SettingShape>? Keys { get; private init; }

    /// <summary>The shape of each entry, where the user chooses the names or writes a list.</summary>
    public SettingShape? Entry { get; private init; }

    public bool IsList { get; private init; }

    /// <summary>True if another check validates the unknown keys of this section.</summary>
    public bool AllowsOtherKeys { get; init; }

    /// <summary>True where the caller rejects an unknown key of this section, and does not ignore it.</summary>
    public bool RejectsOtherKeys { get; init; }

    /// <summary>For a setting that has no effect in this section: the advice on what to do instead.</summary>
    public string? Instead { get; private init; }

    /// <summary>An example of the correct form, in JSON.</summary>
    public string Example { get; init; } = "";

    /// <summary>A section with the public properties of an options class.</summary>
    public static SettingShape Of([DynamicallyAccessedMembers(Properties)] Type options) => Section().And(options);

    public static SettingShape Section() =>
        new() { Keys = new Dictionary<string, SettingShape>(), Example = "{ \"SETTING\": VALUE }" };

    public static SettingShape Map(SettingShape entry, string example) => new() { Entry = entry, Example = example };

    public static SettingShape Unused(string instead) => new() { Instead = instead };

    /// <summary>The message about an unknown key.</summary>
    public static string NoSetting(string path, string[] names, bool isIgnored = false) => NearestWord.Sentence(
        $"There is no setting '{path}'{(isIgnored ? ", so it is ignored" : "")}", path.Split(':')[^1], names,
        $"there are {string.Join(", ", names)}.");

    /// <summary>The root of a configuration that has this shape at a path.</summary>
    public SettingShape At(string path) =>
        Enumerable.Reverse(path.Split(':')).Aggregate(this, (inner, key) => Section().With(inner, key));

    /// <summary>This section with the properties of another options class, too.</summary>
    public SettingShape And([DynamicallyAccessedMembers(Properties)] Type options) => options
        .GetProperties(BindingFlags.Public | BindingFlags.Instance)
        .Where(property => !property.PropertyType.IsAssignableTo(typeof(Delegate)))
        .Aggregate(this, (section, property) => section.With(Of(property), property.Name));

    /// <summary>This section with more settings, or with another shape for some.</summary>
    public SettingShape With(SettingShape shape, params string[] names)
    {
        Dictionary<string, SettingShape> keys = new(Keys!, StringComparer.OrdinalIgnoreCase);
        Array.ForEach(names, name => keys[name] = shape);
        return this with { Keys = keys };
    }

    private static SettingShape Of(PropertyInfo property)
    {
        Type type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        return property.Name == "Listen" ? Text with { Example = "\"127.0.0.1:7400\"" }
            : type == typeof(string) ? Text
            : type == typeof(bool) ? new() { ValueType = type, Example = "true or false" }
            : type == typeof(int) || type == typeof(long) ? Number with { ValueType = type }
            : type == typeof(AccessOptions) ? Access
            : type == typeof(IList<string>) ? TextList
            : property.Name == "Partners" ? Map(Partner, """{ "NAME": { "Title": "...", "Address": "HOST:PORT" } }""")
            : type != typeof(Dictionary<string, string>) ? Any
            : property.Name == "Peers" ? Map(Text with { Example = "\"HOST:PORT\"" }, "{ \"NAME\": \"HOST:PORT\" }")
            : Map(Text, "{ \"NAME\": \"...\" }");
    }
}
