using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Ccr.ApplicationSimulation.Sql;

/// <summary>SQL's values: null, bool, long, decimal, string, byte[], DateTime, TimeSpan and arrays of these.</summary>
internal static class Values
{
    public static bool IsTrue(object? value) => value is true or (long and not 0);

    public static long Number(object? value) => Convert.ToInt64(value);

    public static string? Text(object? value) => value switch
    {
        bool flag => flag ? "t" : "f",
        byte[] bytes => Encoding.UTF8.GetString(bytes),
        DateTime time => time.ToString("yyyy-MM-dd HH:mm:ss.ffffff"),
        _ => value?.ToString(),
    };

    public static int? Compare(object? left, object? right) => (left, right) switch
    {
        (null, _) or (_, null) => null,
        (string one, string other) => string.CompareOrdinal(one, other),
        (long one, long other) => one.CompareTo(other),
        (DateTime, _) or (_, DateTime) => Time(left).CompareTo(Time(right)),
        (byte[], _) or (_, byte[]) => string.CompareOrdinal(Text(left), Text(right)),
        _ => Convert.ToDecimal(left).CompareTo(Convert.ToDecimal(right)),
    };

    public static object? Calculate(string operation, object? left, object? right) => (operation, left, right) switch
    {
        (_, null, _) or (_, _, null) => null,
        ("||", _, _) => Text(left) + Text(right),
        ("+", _, TimeSpan span) => Time(left) + span,
        ("-", _, TimeSpan span) => Time(left) - span,
        ("-", DateTime time, _) => time - Time(right),
        ("*", _, TimeSpan span) => span * Convert.ToDouble(left),
        ("/", _, decimal divisor) => Convert.ToDecimal(left) / divisor,
        ("+", _, decimal summand) => Convert.ToDecimal(left) + summand,
        ("*", decimal factor, _) => factor * Number(right),
        ("+", _, _) => Number(left) + Number(right),
        ("-", _, _) => Number(left) - Number(right),
        ("*", _, _) => Number(left) * Number(right),
        ("%", _, _) => Number(left) % Number(right),
        ("<<", _, _) => Number(left) << (int)Number(right),
        ("&", _, _) => Number(left) & Number(right),
        _ => Number(left) / Number(right),
    };

    public static object? Cast(object? value, string type) => value is null ? null : type switch
    {
        "text" or "char" => value is bool flag ? (flag ? "true" : "false") : Text(value),
        "int" or "bigint" or "signed" or "xid8" => value is byte[] bytes ? bytes.Length : Number(value),
        "timestamptz" or "datetime" => Time(value),
        [.., '[', ']'] when value is string list =>
            list.Trim('{', '}').Split(',', StringSplitOptions.RemoveEmptyEntries)
                .Select(item => Cast(item, type[..^2])).ToArray(),
        _ => value,
    };

    public static DateTime Time(object? value) => value as DateTime?
        ?? DateTime.Parse(Text(value)!, null, DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal);

    /// <summary>Reads "2s", "120 s" or "5 minutes".</summary>
    public static TimeSpan Interval(string text)
    {
        string digits = string.Concat(text.TakeWhile(char.IsAsciiDigit));
        return Unit(text[digits.Length..].Trim()) * long.Parse(digits);
    }

    public static TimeSpan Unit(string name) => name switch
    {
        "microsecond" => TimeSpan.FromMicroseconds(1),
        "ms" => TimeSpan.FromMilliseconds(1),
        "s" or "second" => TimeSpan.FromSeconds(1),
        "minute" or "minutes" => TimeSpan.FromMinutes(1),
        _ => throw new NotSupportedException($"There is no unit '{name}'."),
    };

    public static bool IsLike(string text, string pattern) => Regex.IsMatch(
        text, $"^{Regex.Escape(pattern).Replace("%", ".*", StringComparison.Ordinal)}$", RegexOptions.Singleline);
}
