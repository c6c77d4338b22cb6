using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests;

/// <summary>Random pipelines of a driver, cut into random pieces, against a model of the server.</summary>
public sealed class SeededSessionTests
{
    private static readonly string[] Endings =
        ["INSERT 0; COMMIT", "PREPARE TRANSACTION 'x'", "/* /* */ */ END; END", "BEGIN; INSERT 0"];

    [Fact]
    public void A_driver_sees_the_same_as_from_a_server_of_its_own() => ForSeeds(random =>
    {
        byte[] script = Script(random, isWild: false);
        ModelServer own = new(isInBlock: false), branch = new(isInBlock: true);
        own.Receive(script);
        MachineRun run = new(random, script, branch, MachineRun.NewSession());

        run.Run();

        Assert.Equal(Take(own.Output).Select(Short), run.Responses);
        Assert.Equal(own.Rows, branch.Rows);
        Assert.True(run.Machine is { IsIdle: true, Violation: null, HasFailed: false, IsInOwnTransaction: false });
        Assert.Equal((false, 0), (branch.HasEndedBlock, branch.Savepoints));
    });

    [Fact]
    public void Whenever_the_work_ends_a_commit_has_all_that_the_program_has_sent_and_was_told()
    {
        int committable = 0;
        ForSeeds(random =>
        {
            ModelServer server = new(isInBlock: true);
            MachineRun run = new(random, Script(random, isWild: random.Next(2) == 0), server, MachineRun.NewSession());
            run.Run(random.Next(300));

            run.End(leaves: random.Next(2) == 0);
            run.Run();

            Assert.False(server.HasEndedBlock);
            Assert.True(run.Machine.IsDetached);
            Assert.True(run.Machine.IsBroken || server.IsIdle);
            if (run.Machine is { IsBroken: false, Violation: null, HasFailed: false, IsInOwnTransaction: false })
            {
                committable++;
                Assert.Equal(0, server.Savepoints);
                Assert.Equal(RowsTold(run.Responses), server.Rows);
                ModelServer own = new(isInBlock: false);
                own.Receive(run.Arrived);
                Assert.False(own.HasPartOfStatement);
                Assert.Equal(own.Rows, server.Rows);
            }
        });
        Assert.InRange(committable, 100, 900);
    }

    [Fact]
    public void The_next_connection_closes_the_statements_of_the_last() => ForSeeds(random =>
    {
        ModelServer server = new(isInBlock: true);
        SharedSession session = MachineRun.NewSession();
        MachineRun first = new(random, [.. Script(random, isWild: false), .. Query("INSERT 0")], server, session);
        first.Run();
        first.End(leaves: true);

        MachineRun second = new(random, Query("INSERT last"), server, session);
        second.Run();

        Assert.Equal(["C:INSERT last", "Z:I"], second.Responses);
        Assert.Empty(server.Names);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_statement_outside_BEGIN_takes_one_round_trip(bool isParsed)
    {
        (SessionMachine machine, ModelServer server) = (MachineRun.NewMachine(), new(isInBlock: true));
        machine.ToProgram.Take();

        machine.FromProgram(isParsed ? [.. Extended("INSERT 1"), .. Sync] : Query("INSERT 1"));
        server.Receive(machine.ToServer.Take().Span);
        machine.FromServer([.. server.Output]);

        Assert.Equal(["C:INSERT 1", "Z:I"], Take([.. machine.ToProgram.Take().Span]).Select(Short).TakeLast(2));
        Assert.True(machine.IsIdle && server.Savepoints == 0);
    }

    [Theory]
    [InlineData('Z', "I")]
    [InlineData('C', "COMMIT\0")]
    [InlineData('C', "PREPARE TRANSACTION\0")]
    public void An_end_that_the_scan_has_missed_is_reported(char type, string body)
    {
        SessionMachine machine = MachineRun.NewMachine();
        machine.FromProgram(Query("SOMETHING NEW"));

        machine.FromServer(Message(type, body));

        Assert.True(machine is { HasEndedBranch: true, IsBroken: true, IsFinished: true });
    }

    private static void ForSeeds(Action<Random> check)
    {
        for (int seed = 1; seed <= 1_000; seed++)
        {
            try
            {
                check(TestSeed.Random(seed));
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"Seed {TestSeed.Of(seed)}: {e.Message}", e);
            }
        }
    }

    private static List<string> RowsTold(List<string> responses)
    {
        (List<string> rows, int kept, bool isInBlock) = ([], 0, false);
        foreach (string[] tag in responses.Select(one => one.Split(' ', StringSplitOptions.RemoveEmptyEntries)))
        {
            rows = tag is ["C:INSERT", .. string[] added] ? [.. rows, .. added]
                : tag is ["C:ROLLBACK"] || (tag is [['E', ':', ..]] && !isInBlock) ? rows[..kept]
                : rows;
            kept = tag is ["C:COMMIT" or "Z:I"] ? rows.Count : kept;
            isInBlock = tag is ["C:BEGIN" or "Z:T" or "Z:E"]
                || (isInBlock && tag is not ["C:COMMIT" or "C:ROLLBACK" or "Z:I"]);
        }

        return rows;
    }

    /// <summary>A tame script ends each of its own transactions. A wild one does anything.</summary>
    private static byte[] Script(Random random, bool isWild)
    {
        List<byte> script = [];
        int row = 0;
        for (int parts = random.Next(1, 6); parts > 0; parts--)
        {
            bool isOwn = random.Next(2) == 0, fails = random.Next(3) == 0;
            script.AddRange(isOwn ? Statement("BEGIN") : []);
            for (int statements = random.Next(4); statements > 0; statements--)
            {
                script.AddRange(random.Next(isWild ? 8 : 6) switch
                {
                    0 => Statement($"SELECT {(random.Next(20) == 0 ? 150_000 : 10)}"),
                    1 => Copy($"{++row}{new string(' ', random.Next(20) == 0 ? 150_000 : 0)}"),
                    2 => Statement($"{(random.Next(2) == 0 ? "COMMIT" : "ROLLBACK")} AND CHAIN"),
                    6 => Statement(random.GetItems<string>(["BEGIN", "COMMIT", "ROLLBACK", "FAIL"], 1)[0]),
                    7 => Statement(Endings[random.Next(Endings.Length)]),
                    _ => Statement($"INSERT {++row}"),
                });
            }

            script.AddRange(!fails ? [] : random.Next(3) == 0 ? Copy("bad") : Statement("FAIL"));
            script.AddRange(fails ? [.. Statement($"INSERT {++row}"), .. Sync] : []);
            script.AddRange(!isOwn ? Sync : Statement(fails || random.Next(2) == 0 ? "ROLLBACK" : "COMMIT"));
        }

        return [.. script, .. Sync];

        byte[] Statement(string sql) => random.Next(5) switch
        {
            0 => Query(sql),
            1 => Extended(sql),
            2 => [.. Extended(sql), .. Message('H')],
            _ => [.. Extended(sql, random.Next(2) == 0 ? "" : $"s{++row}"), .. Sync],
        };

        byte[] Copy(string data) => random.Next(2) == 0
            ? [.. Query("COPY"), .. Message('d', data), .. Message('c')]
            : [.. Extended("COPY"), .. Sync, .. Message('d', data), .. Message('c'), .. Sync];
    }
}
