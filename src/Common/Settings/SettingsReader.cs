using System.Globalization;
using System.Text.RegularExpressions;
using Ccr.Common.Utilities;
using Ccr.Protocol;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Client.Settings;

/// <summary>
/// Prepares configuration for the binder, which accepts only plain numbers, and silently skips an unknown key or a
/// wrong shape. A setting's name determines how its value is parsed: "...Ms" is a duration, and "...Bytes" a size.
/// "Host", "Peers" and the names of paths have rules of their own.
/// </summary>
internal sealed partial class SettingsReader
{
    private const int ShownMax = 40;

    private readonly List<string> _warnings = [];
    private readonly List<(string Path, string Text)> _errors = [];

    /// <param name="settings">Paths and values. The first spelling of a key counts, and its last value.</param>
    /// <param name="shape">The shape of the configuration's root.</param>
    public SettingsReader(IEnumerable<KeyValuePair<string, string?>> settings, SettingShape shape)
    {
        Node root = new("", "");
        foreach ((string path, string? value) in settings)
        {
            Node node = path.Split(':').Aggregate(root, (parent, key) => parent.Child(key));
            node.Value = value ?? node.Value;
        }

        foreach (Node top in root.Children.Values.Where(one => one.Value is not null || one.Children.Count > 0))
        {
            Read(top, top.Key, shape.Keys!.GetValueOrDefault(top.Key, SettingShape.Any), parent: "");
        }
    }

    /// <summary>The same settings, with values in the form that the binder and the options expect.</summary>
    public Dictionary<string, string?> Values { get; } = new(StringComparer.OrdinalIgnoreCase);

    private DelegateLogger Warnings => new(_warnings.Add);

    /// <summary>Rejects values that cannot be read, and returns a warning for each setting that is ignored.</summary>
    /// <param name="isUsed">Returns false for a path that nothing binds. A wrong value there is only a warning.</param>
    /// <exception cref="InvalidOperationException">
    /// A value is invalid. The binder throws the same type, but this message shows the correct form.
    /// </exception>
    public List<string> Check(Func<string, bool>? isUsed = null)
    {
        if (_errors.Find(error => isUsed?.Invoke(error.Path) ?? true).Text is { } text)
        {
            throw new InvalidOperationException(Printable.Of(text), new FormatException());
        }

        return [.. _errors.Select(error => error.Text).Concat(_warnings).Select(text => Printable.Of(text))];
    }

    /// <summary>Like <see cref="Check"/>, but logs the warnings.</summary>
    public void Report(ILogger? logger, Func<string, bool>? isUsed = null) =>
        Check(isUsed).ForEach(warning => SettingDoubtful(logger ?? NullLogger.Instance, warning));

    private void Read(Node node, string path, SettingShape shape, string parent)
    {
        if (Is(node.Key, "Listen") && node.IsList
            && node.Children.Values.Any(one => ListenAddresses.OsiPart(one.Value ?? "") is not null))
        {
            node.Value ??= string.Join(',', node.Children.Values.Select(one => one.Value).Order());
            node.Children.Clear();
        }

        if (Is(node.Path, "Ccr:AcceptedRisks"))
        {
            node.JoinEntries();
        }

        CheckShape(node, shape);
        if (shape.IsList && node.IsList && (Is(node.Key, "Servers") || Is(node.Key, "Begins")))
        {
            node.SplitEntries();
        }

        // The binder would replace the default with 0, false or null.
        bool keepsDefault = shape.ValueType is not null && parent.Length == 0;
        if (node.Value is not null || (node.Children.Count == 0 && !keepsDefault))
        {
            Values[path] = shape.ValueType is null ? node.Value : ValueOf(node, shape.ValueType, parent);
        }

        foreach (Node child in node.Children.Values)
        {
            SettingShape? known = shape.Entry ?? shape.Keys?.GetValueOrDefault(child.Key);
            if (known is null && shape is { Keys: not null, AllowsOtherKeys: false } && !node.IsList)
            {
                string[] names = [.. shape.Keys.Where(one => one.Value.Instead is null).Select(one => one.Key)];
                AddProblem(child, SettingShape.NoSetting(child.Path, names, isIgnored: !shape.RejectsOtherKeys));
            }

            // An environment variable's name is in upper case, and cannot have a hyphen. A node's name has no upper
            // case.
            bool isVariable = shape.Entry is not null && (Is(node.Key, "Peers") || Is(node.Key, "Partners"))
                && !child.Key.Any(char.IsLower);
            string key = isVariable ? child.Key.ToLowerInvariant().Replace('_', '-') : child.Key;
            Read(child, $"{path}:{key}", known ?? SettingShape.Any, shape.Entry is null ? "" : node.Key);
        }
    }

    private void CheckShape(Node node, SettingShape shape)
    {
        bool hasText = !string.IsNullOrEmpty(node.Value), isObject = shape.Keys is not null || shape.Entry is not null;
        if (shape.Instead is not null && (hasText || node.Children.Count > 0))
        {
            _warnings.Add($"{node.Path} is ignored: {shape.Instead}.");
        }

        // The message omits the value, which may be a connection string.
        string? wrong = isObject && hasText ? "a single value, which is ignored"
            : isObject && node.IsList && !shape.IsList ? "a list, and takes names"
            : shape.ValueType is not null && node.Children.Count > 0 ? "a list or an object, which is ignored"
            : shape.ValueType is { IsValueType: true } && !hasText ? "empty"
            : null;
        if (wrong is not null)
        {
            AddProblem(node, $"{node.Path} is {wrong}: write \"{node.Key}\": {shape.Example}.");
        }
    }

    /// <summary>
    /// Records a warning, or an error for a key under Partners. A partner whose Begins is ignored would commit without
    /// those Servers.
    /// </summary>
    private void AddProblem(Node node, string text)
    {
        if (node.Path.Split(':') is [_, var key, ..] && Is(key, "Partners"))
        {
            _errors.Add((node.Path, $"Partners is invalid. {text}"));
        }
        else
        {
            _warnings.Add(text);
        }
    }

    /// <param name="node">The setting.</param>
    /// <param name="type">The setting's type.</param>
    /// <param name="map">The parent's key if the user has chosen the setting's name. Otherwise empty.</param>
    private string? ValueOf(Node node, Type type, string map)
    {
        if (node.Value is not { } text || (text.Length == 0 && !Is(node.Key, "Host")))
        {
            return node.Value;
        }

        if (type == typeof(bool) && !bool.TryParse(text, out _))
        {
            Reject(node, "write true or false");
        }

        if (map.Length == 0 && Is(node.Key, "Host") && TypedAddress.IsNoHost(text))
        {
            Reject(node, "write a host name or an IP address");
        }

        return type == typeof(int) ? NumberOf(node, text, int.MaxValue)
            : type == typeof(long) ? NumberOf(node, text, long.MaxValue)
            : map.Length > 0 ? (Is(map, "Peers") ? TypedAddress.Peer(text, node.Path, Warnings) : text)
            : Is(node.Key, "Host") ? TypedAddress.Host(text, node.Path, Warnings)
            : PathName().IsMatch(node.Key) ? TypedPath.Expand(text, node.Path, Warnings)
            : text;
    }

    private string NumberOf(Node node, string text, long max)
    {
        bool isWhole = long.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out long whole);
        if ((isWhole && whole <= max && whole >= -max - 1) || Hexadecimal().IsMatch(text))
        {
            return text;
        }

        Quantity? quantity = DurationName().IsMatch(node.Key) ? Quantity.Duration
            : node.Key.EndsWith("Bytes", StringComparison.OrdinalIgnoreCase) ? Quantity.Size
            : null;
        string? ambiguity = null;
        double? value = quantity?.Read(text, out ambiguity);
        if (ambiguity is null && value < max)
        {
            return ((long)value).ToString(CultureInfo.InvariantCulture);
        }

        string example = Grouped().IsMatch(text) ? $" ({string.Concat(text.Where(char.IsAsciiDigit))})" : "";
        Reject(node, ambiguity ?? (value is not null || isWhole || text.All(char.IsAsciiDigit)
            ? $"the limit is {max} {quantity?.Unit}".TrimEnd()
            : quantity is null ? $"write a whole number without separators{example}"
            : $"write a whole number of {quantity.Unit} without separators{example}, or {quantity.Form}"));
        return text;
    }

    private void Reject(Node node, string rightForm)
    {
        string shown = node.Value!.Length > ShownMax ? node.Value[..ShownMax] + "..." : node.Value;
        _errors.Add((node.Path, $"{node.Path} cannot be '{shown}': {rightForm}."));
    }

    private static bool Is(string key, string name) => key.Equals(name, StringComparison.OrdinalIgnoreCase);

    /// <summary>An application's setting is ignored, or is not read as it was typed.</summary>
    /// <remarks>Correct the key that it names.</remarks>
    [LoggerMessage(1011, LogLevel.Warning, "{Warning}")]
    internal static partial void SettingDoubtful(ILogger logger, string warning);

    [GeneratedRegex("Ms(Min|Max)?$", RegexOptions.IgnoreCase)]
    private static partial Regex DurationName();

    [GeneratedRegex("^(Data|NodeData|Root|State|Path)$", RegexOptions.IgnoreCase)]
    private static partial Regex PathName();

    /// <summary>Matches the hexadecimal forms that the reflection-based binder accepts.</summary>
    [GeneratedRegex(@"^\s*(0x|#|&h)[0-9a-f]+\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex Hexadecimal();

    [GeneratedRegex(@"^[1-9][0-9]{0,2}([,._'\s][0-9]{3}){1,6}$")]
    private static partial Regex Grouped();

    private sealed class Node(string key, string path)
    {
        public string Key => key;

        public string Path => path;

        public string? Value { get; set; }

        public Dictionary<string, Node> Children { get; } = new(StringComparer.OrdinalIgnoreCase);

        /// <summary>Configuration numbers the entries of a JSON list from 0.</summary>
        public bool IsList => Children.ContainsKey("0");

        /// <summary>Turns [" a, b"] into ["a", "b"].</summary>
        public void SplitEntries()
        {
            if (Children.Values.All(entry => !string.IsNullOrWhiteSpace(entry.Value) && entry.Children.Count == 0))
            {
                string[] names =
                [
                    .. Children.Values.OrderBy(entry => entry.Key.PadLeft(10, '0'), StringComparer.Ordinal)
                        .SelectMany(entry => entry.Value!.Trim().Trim(',').Split(',', StringSplitOptions.TrimEntries)),
                ];
                Children.Clear();
                Array.ForEach(names, name => Child($"{Children.Count}").Value = name);
            }
        }

        /// <summary>Turns ["a", "b"] into "a,b". A single value, as of a variable, replaces the list.</summary>
        public void JoinEntries()
        {
            if (string.IsNullOrEmpty(Value) && Children.Count > 0)
            {
                Value = string.Join(',', Children.Values.Select(entry => entry.Value ?? entry.Key).Order());
            }

            Children.Clear();
        }

        public Node Child(string name) => Children.TryGetValue(name, out Node? child) ? child
            : Children[name] = new Node(name, path.Length == 0 ? name : $"{path}:{name}");
    }
}
