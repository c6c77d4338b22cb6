using System.Text;
using static Ccr.ApplicationSimulation.Sql.Values;

namespace Ccr.ApplicationSimulation.Sql;

/// <summary>The functions that do not depend on a server.</summary>
internal static class Functions
{
    /// <summary>Each gets the values that are not null.</summary>
    public static readonly Dictionary<string, Func<List<object>, object?>> Aggregates = new()
    {
        ["count"] = all => (long)all.Count,
        ["max"] = all => all.Max(),
        ["min"] = all => all.Min(),
        ["sum"] = all => all.Count == 0 ? null : all.Sum(Number),
        ["string_agg"] = all => all.Count == 0 ? null : string.Join(',', all.Select(Text)),
        ["bool_and"] = all => all.Count == 0 ? null : all.TrueForAll(IsTrue),
    };

    public static object? Call(string name, object?[] a) => name switch
    {
        "coalesce" => Array.Find(a, one => one is not null),
        "if" => IsTrue(a[0]) ? a[1] : a[2],
        "concat" => string.Concat(a.Select(Text)),
        "concat_ws" => string.Join(Text(a[0]), a.Skip(1).Select(Text).OfType<string>()),
        _ when a is [null, ..] => null,
        "nullif" => Compare(a[0], a[1]) == 0 ? null : a[0],
        "greatest" => a[0] is DateTime ? a.Max(Time) : a.Max(Number),
        "least" => a.Min(Convert.ToDecimal),
        "to_timestamp" => DateTime.UnixEpoch.AddSeconds(Convert.ToDouble(a[0])),
        "left" => string.Concat(Text(a[0])!.Take((int)Number(a[1]))),
        "right" => string.Concat(Text(a[0])!.TakeLast((int)Number(a[1]))),
        "substr" => Text(a[0])!.Substring((int)Number(a[1]) - 1, (int)Number(a[2])),
        "split_part" => Text(a[0])!.Split(Text(a[1])).ElementAtOrDefault((int)Number(a[2]) - 1) ?? "",
        "hex" => Convert.ToHexString(Encoding.UTF8.GetBytes(Text(a[0])!)),
        "decode" => Convert.FromHexString(Text(a[0])!),
        "encode" => Convert.ToHexStringLower((byte[])a[0]!),
        "timestamptz_send" => Convert.FromHexString(
            $"{(Time(a[0]) - new DateTime(2000, 1, 1)).Ticks / TimeSpan.TicksPerMicrosecond:x16}"),
        "octet_length" => (long)((byte[])a[0]!).Length,
        "to_char" => Text(a[0]),
        "to_seconds" => Time(a[0]).Ticks / TimeSpan.TicksPerSecond,
        "host" or "convert_tz" or "quote" or "quote_ident" or "substring_index" or "sha2" => a[0],
        _ => throw new NotSupportedException($"There is no function {name}."),
    };
}
