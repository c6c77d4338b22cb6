using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests;

/// <summary>Draws what one connection of a random session sends next.</summary>
internal sealed class SessionScript(Random random, int connection, string id, bool isPooled)
{
    private const string State = "concat_ws('|', nullif(current_setting('app.tenant', true), ''), current_user, "
        + "current_setting('TimeZone'), current_schemas(false), current_setting('DateStyle'))";

    private static readonly string[][] Settings =
    [
        ["app.tenant", "a", "b'c", "gr\u00c3\u00bcn"], ["TimeZone", "Asia/Tokyo", "Europe/Rome"],
        ["search_path", "acme", "public"], ["role", "limited", "other"], ["DateStyle", "German", "YMD"],
    ];

    /// <summary>A server's RESET ALL overlooks a setting that has its default only locally.</summary>
    private readonly bool _resetsAll = random.Next(2) == 0;

    private bool _hasUnnamed;

    public string Startup { get; } = string.Concat(Settings.Where(_ => random.Next(4) == 0).Select(
        one => random.Next(2) == 0 || one[0] != "role" ? $"{one[0]}\0{one[1]}\0" : $"options\0-c role={one[1]}\0"));

    public bool IsPooled => isPooled;

    public bool IsJoined { get; private set; } = !isPooled;

    /// <summary>A write that records the connection's state.</summary>
    public string Insert =>
        $"INSERT INTO public.facts VALUES ('{id}{(IsJoined ? "" : " outside")}', {random.Next()}, {State})";

    public byte[] Move(string token)
    {
        (IsJoined, _hasUnnamed) = (token != "", false);
        return Single($"SET ccr_transaction = '{token}'");
    }

    /// <summary>One exchange.</summary>
    public byte[] Next(char status)
    {
        (bool hadUnnamed, _hasUnnamed) = (_hasUnnamed, false);
        string name = Pick("s1", "s2");
        switch (random.Next(status == 'E' ? 4 : 27))
        {
            case 0 or 1 when status == 'E':
                return Single(Pick("ROLLBACK", "ROLLBACK AND CHAIN", "ROLLBACK TO a", "ROLLBACK TO b"));
            case 0 or 4:
                return Single(status == 'I' ? "BEGIN" : Pick("COMMIT", "COMMIT", "ROLLBACK"));
            case 19:
                return Single(Pick("COMMIT AND CHAIN", "ROLLBACK AND CHAIN"));
            case 20:
                return Query($"{Certain()}; {Certain()}; SELECT 1/0");
            case 21:
                string last = Pick("SELECT 1/0", "nonsense", "BEGIN", "COMMIT", "ROLLBACK");
                return [.. Extended(Certain()), .. Extended(Certain()), .. Extended(last), .. Sync];
            case 1 or 5 when status != 'I':
                return Single($"{Pick("SAVEPOINT", "SAVEPOINT", "RELEASE", "ROLLBACK TO")} {Pick("a", "b")}");
            case 1 or 5:
                return Single(Pick("BEGIN", "BEGIN", "BEGIN", "DISCARD ALL"));
            case 2 or 6 or 7:
                return Single(MayFail(status, name));
            case 8:
                string prepared = name == "s1" ? Certain() : Pick("BEGIN", "SELECT 1");
                prepared = isPooled && prepared.StartsWith('I') ? $"SELECT {State}" : prepared;
                return [.. Message('P', $"{name}\0{prepared}\0\0\0"), .. Sync];
            case 9 or 10:
                return [.. Message('B', $"\0{name}\0\0\0\0\0\0\0"), .. Message('E', "\0\0\0\0\0"), .. Sync];
            case 11:
                return [.. Message(Pick("C", "D")[0], $"S{name}\0"), .. Sync];
            case 12 or 13 when hadUnnamed:
                return [.. Message('B', "\0\0\0\0\0\0\0\0"), .. Message('E', "\0\0\0\0\0"), .. Sync];
            case 12:
                _hasUnnamed = status != 'E';
                return [.. Message('P', $"\0SELECT {random.Next()}\0\0\0"), .. Sync];
            case 14:
                string[] setting = random.GetItems(Settings, 1)[0];
                return [.. Call("SELECT set_config($1, $2, $3)", setting[0], setting[^1], Pick("t", "f")), .. Sync];
            case 15 or 16:
                return Query(string.Join("; ", Enumerable.Range(0, 3).Select(_ => Certain())));
            case 17 or 18:
                return [.. Enumerable.Range(0, 3).SelectMany(_ => Extended(Certain())), .. Sync];
            default:
                return Single(Certain());
        }
    }

    public byte[] Single(string sql) => random.Next(2) == 0 ? Query(sql) : [.. Extended(sql), .. Sync];

    public static byte[] Call(string sql, params string[] values) =>
    [
        .. Message('P', $"\0{sql}\0\0\0"),
        .. Message('B', $"\0\0\0\0\0{(char)values.Length}"
            + string.Concat(values.Select(one => $"\0\0\0{(char)one.Length}{one}")) + "\0\0"),
        .. Message('E', "\0\0\0\0\0"),
    ];

    private string Pick(params string[] texts) => texts[random.Next(texts.Length)];

    /// <summary>
    /// Held cursors and locks differ between connections, because a shared one makes them wait. They do not follow a
    /// join.
    /// </summary>
    private string MayFail(char status, string name) => isPooled ? Pick(
        $"PREPARE {name} AS SELECT {random.Next()}", "EXECUTE s1", $"DEALLOCATE {name}", "DEALLOCATE ALL", "SELECT 1/0",
        "SET TimeZone = 'nowhere'") : Pick(
        $"PREPARE {name} AS SELECT {random.Next()}", "EXECUTE s1", $"DEALLOCATE {name}", "DEALLOCATE ALL",
        $"DECLARE h{connection} CURSOR WITH HOLD FOR SELECT generate_series(1, 9)", $"FETCH 2 FROM h{connection}",
        $"CLOSE h{connection}", "FETCH c", "SELECT 1/0", "SET TimeZone = 'nowhere'",
        status == 'I' ? "DECLARE c CURSOR FOR SELECT 1; FETCH c" : "DECLARE c CURSOR FOR SELECT generate_series(1, 9)",
        connection > 0 ? "SELECT 1" : "SELECT pg_advisory_lock(7)",
        connection > 0 ? "SELECT 1" : "SELECT pg_advisory_unlock(7)");

    private string Certain()
    {
        string[] setting = random.GetItems(Settings, 1)[0];
        string name = setting[0], value = $"'{Pick(setting[1..]).Replace("'", "''", StringComparison.Ordinal)}'";
        return Pick(
            $"SET {name} = {value}", $"SET {name} = {value}", $"SET LOCAL {name} = {value}",
            Pick($"RESET {name}", $"SET {name} TO DEFAULT", _resetsAll ? "RESET ALL" : $"SET LOCAL {name} TO DEFAULT"),
            $"SELECT set_config('{name}', {value}, {Pick("true", "false")})",
            Pick($"SELECT public.{Pick("keep", "lend")}('{name}', {value})", "SELECT * FROM public.marking"),
            Insert, Insert, $"SELECT {State}");
    }
}
