using System.Text;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;
using Ccr.Resources.Xa;
using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests;

/// <summary>Each parser gets valid input with random damage. It must give a result or its own error.</summary>
public sealed class FuzzTests
{
    private const int Rounds = 10_000;

    private readonly Random _random = TestSeed.Random(1);

    [Fact]
    public void Startup_messages()
    {
        byte[] valid = Startup("user\0u\0database\0d\0options\0-c a=b\\ c --d-e=f\0_pq_.x\0y\0replication\0off\0");
        StartupMessage.Login login = Assert.IsType<StartupMessage.Login>(StartupMessage.Read(valid, out _));
        Assert.Equal([new("a", "b c"), new("d_e", "f")], login.Settings.ToArray());

        HashSet<Type?> results =
            [.. Enumerable.Range(0, Rounds).Select(round => StartupMessage.Read(Damage(valid), out _)?.GetType())];

        Assert.Superset(
            new HashSet<Type?> { null, typeof(StartupMessage.Login), typeof(StartupMessage.Invalid) }, results);
    }

    [Fact]
    public void Control_lines()
    {
        byte[] valid = """{"version":1,"timeoutMs":5000,"isolation":"serializable","retries":3}"""u8.ToArray();

        HashSet<Type?> errors = [.. Enumerable.Range(0, Rounds / 4).Select(
            _ => Record.Exception(() => BeginLine.Parse(Encoding.UTF8.GetString(Damage(valid))))?.GetType())];

        Assert.Equal([null, typeof(FormatException)], errors.OrderBy(one => one is not null));
    }

    [Fact]
    public void Sql_that_is_passed_on_never_ends_the_transaction()
    {
        string[] words =
        [
            "COMMIT", "END", "BEGIN", "ROLLBACK", "TO", "AND", "CHAIN", "SET", "SESSION", "TRANSACTION", "PREPARE",
            "COPY", "ISOLATION", "LEVEL", "READ", "START", "x",
            "=", ";", ";", "'", "E'", "\\", "$$", "/*", "*/", "--", "\n", "\"",
        ];
        for (int round = 0; round < 5 * Rounds; round++)
        {
            string sql = string.Join(' ', _random.GetItems(words, _random.Next(8)));
            bool isStandard = _random.Next(2) == 0;

            SqlStatement statement = SqlStatement.Of(sql, isStandard);

            Assert.False(statement.IsForServer && EndsTransaction(sql, isStandard), sql);
        }
    }

    [Fact]
    public void Messages_of_both_sides()
    {
        byte[] program =
        [
            .. Extended("SELECT 1", "s"), .. Sync, .. Query("COPY t FROM STDIN"), .. Message('d', "1"), .. Message('c'),
            .. Extended("BEGIN", "b"), .. Message('D', "Sb\0"), .. Message('C', "Sb\0"), .. Sync, .. Query("COMMIT"),
        ];
        byte[] server =
        [
            .. Message('1'), .. Message('2'), .. Message('n'), .. Message('C', "SELECT 1\0"), .. Message('S', "a\0b\0"),
            .. Message('Z', "T"), .. Message('G', "\0\0\0"), .. Message('E', "SERROR\0C22P02\0Mx\0\0"),
            .. Message('Z', "E"), .. Message('Z', "T"),
        ];
        for (int round = 0; round < Rounds; round++)
        {
            SessionMachine machine = MachineRun.NewMachine();
            ReadOnlySpan<byte> up = round % 3 == 0 ? program : Damage(program);
            ReadOnlySpan<byte> down = round % 3 == 1 ? server : Damage(server);
            for (int turn = 0; turn < 12; turn++)
            {
                up = up[machine.FromProgram(up)..];
                down = down[machine.FromServer(down[..Math.Min(down.Length, machine.AwaitsServer ? 30 : 0)])..];
            }

            Assert.DoesNotContain(
                Take([.. machine.ToServer.Take().Span]),
                sent => sent.Type == 'Q' && EndsTransaction(sent.Body.TrimEnd('\0'), true));
        }
    }

    private byte[] Damage(byte[] valid)
    {
        List<byte> bytes = [.. valid];
        for (int changes = _random.Next(1, 4); changes > 0; changes--)
        {
            int at = _random.Next(bytes.Count);
            byte other = _random.Next(2) == 0 ? valid[_random.Next(valid.Length)] : (byte)_random.Next(256);
            switch (_random.Next(4))
            {
                case 0:
                    bytes.RemoveAt(at);
                    break;
                case 1:
                    bytes.Insert(at, other);
                    break;
                default:
                    bytes[at] = other;
                    break;
            }
        }

        return [.. bytes];
    }

    private static bool EndsTransaction(string sql, bool hasStandardStrings) =>
        new SqlScript(sql, PostgreSqlScanner.Of(hasStandardStrings)).Any(PostgreSqlSyntax.EndsTransaction);
}
