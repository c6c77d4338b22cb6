using System.Text;
using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests;

/// <summary>
/// Random sessions go through the sidecar to "orders", and directly to "plain" on the same server. The responses, the
/// reported parameters and the stored rows must be the same. Half of the connections have an ordinary user, and join
/// and leave at random. Their ordinary work must stay when the transaction fails.
/// </summary>
[Trait("Category", "Integration")]
public sealed class DifferentialTests(Servers servers) : SidecarTest(servers)
{
    private const int Sessions = 60, Exchanges = 60;

    /// <summary>The functions make lasting and local settings. The view hides a call.</summary>
    private const string Schema = """
        CREATE SCHEMA acme; CREATE TABLE public.facts (id text, n int, state text);
        CREATE FUNCTION public.keep(name text, value text) RETURNS text RETURN CASE name
            WHEN 'app.tenant' THEN set_config('app.tenant', value, false)
            WHEN 'role' THEN set_config('role', value, false)
            WHEN 'search_path' THEN set_config('search_path', value, false) END;
        CREATE FUNCTION public.lend(name text, value text) RETURNS text RETURN CASE name
            WHEN 'app.tenant' THEN set_config('app.tenant', value, true)
            WHEN 'role' THEN set_config('role', value, true)
            WHEN 'TimeZone' THEN set_config('TimeZone', value, true) END;
        CREATE FUNCTION public.mark() RETURNS text RETURN set_config('TimeZone', 'America/Lima', true);
        CREATE VIEW public.marking AS SELECT public.mark();
        GRANT ALL ON SCHEMA acme TO PUBLIC; GRANT ALL ON public.facts, public.marking TO PUBLIC
        """;

    private readonly StringBuilder _sent = new();

    /// <summary>A commit waits 5 s for a connection with a part of a message, so only one session keeps it.</summary>
    private bool _hasKeptCut;

    [Fact]
    public async Task A_random_session_behaves_as_on_a_server()
    {
        await Servers.First.ExecuteAsync("CREATE DATABASE plain");
        await Servers.First.ExecuteAsync("CREATE ROLE limited; CREATE ROLE other");
        foreach (string database in (string[])["orders", "plain"])
        {
            await Servers.First.ExecuteAsync(Schema, database);
        }

        for (int seed = 1; seed <= Sessions; seed++)
        {
            Exception? error = await Record.ExceptionAsync(() => RunAsync(TestSeed.Random(seed), $"{Id}-{seed}"));
            Assert.True(error is null, $"Seed {TestSeed.Of(seed)}: {error}\n{_sent}");
        }
    }

    /// <summary>A description has the ID of its table, which differs.</summary>
    private static string[] Shown(List<(char Type, string Body)> responses) =>
    [
        .. responses.Where(one => one.Type is not ('N' or 'S' or 'K'))
            .Select(one => one.Type == 'D' ? $"D:{one.Body}" : Short(one)),
    ];

    private async Task RunAsync(Random random, string id)
    {
        _sent.Clear();
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        await (random.Next(2) == 0 ? transaction.InsertAsync("stock", id) : Task.CompletedTask);
        Pair?[] pairs = new Pair?[3];
        try
        {
            int at = 0;
            for (int step = 0; step < Exchanges || pairs[at]?.Status is 'T' or 'E'; step++)
            {
                at = pairs[at]?.Status is 'T' or 'E' || random.Next(2) == 0 ? at : random.Next(pairs.Length);
                if (pairs[at] is null || (pairs[at]!.Status == 'I' && random.Next(15) == 0))
                {
                    pairs[at]?.Dispose();
                    pairs[at] = await OpenAsync(transaction, new(random, at, id, isPooled: random.Next(2) == 0));
                }

                if (pairs[at] is { Status: 'I', Script.IsPooled: true } pooled && random.Next(4) == 0)
                {
                    await MoveAsync(pooled, pooled.Script.IsJoined ? "" : transaction.Reply.Token!);
                }

                await ExchangeAsync(at, pairs[at]!, pairs[at]!.Script.Next(pairs[at]!.Status));
            }

            await EndAsync(random, transaction, pairs[at]!, id);
        }
        finally
        {
            Array.ForEach(pairs, one => one?.Dispose());
        }
    }

    private async Task<Pair> OpenAsync(ProgramTransaction transaction, SessionScript script)
    {
        _sent.AppendLine($"open {script.Startup.Replace('\0', ' ')}");
        Pair pair = new(
            script,
            await (script.IsPooled
                ? RawDriver.OpenAsync(Shop.PostgreSqlPort, Startup($"user\0ccr\0database\0orders\0{script.Startup}"))
                : RawDriver.OpenAsync(transaction, "orders", script.Startup)),
            await RawDriver.OpenAsync(Servers.First.Port, Startup($"user\0ccr\0database\0plain\0{script.Startup}")));
        pair.Compare(pair.Plain.Greeting, pair.Lent.Greeting);
        return pair;
    }

    /// <summary>The server gets another statement in its place, which also replaces the unnamed one.</summary>
    private async Task MoveAsync(Pair pair, string token)
    {
        _sent.AppendLine(token == "" ? "leave" : "join");
        byte[] join = pair.Script.Move(token);
        const string Other = "SET lock_timeout = 0";
        pair.Compare(
            await pair.Plain.ExchangeAsync(join[0] == 'Q' ? Query(Other) : [.. Extended(Other), .. Sync]),
            await pair.Lent.ExchangeAsync(join));
    }

    private async Task ExchangeAsync(int at, Pair pair, byte[] messages)
    {
        List<(char Type, string Body)> expected = await pair.Plain.ExchangeAsync(messages);
        _sent.AppendLine($"{at} " + string.Join(
            ' ', Take([.. messages]).Select(one => $"{one.Type}[{one.Body.Replace('\0', ' ').Trim()}]")));
        pair.Compare(expected, await pair.Lent.ExchangeAsync(messages));
    }

    /// <summary>In half of the sessions, the last write is cut at any byte.</summary>
    private async Task EndAsync(Random random, ProgramTransaction transaction, Pair last, string id)
    {
        await (last.Script.IsJoined ? Task.CompletedTask : MoveAsync(last, transaction.Reply.Token!));
        byte[] write = last.Script.Single(last.Script.Insert);
        int cut = random.Next(2) == 0 ? 0 : random.Next(1, write.Length - Sync.Length);
        _sent.AppendLine($"cut at {cut} of {write.Length}");
        await last.Lent.WriteAsync(write[..cut]);
        if (random.Next(2) == 0 || (cut > 0 && _hasKeptCut))
        {
            last.Dispose();
        }
        else
        {
            _hasKeptCut |= cut > 0;
        }

        ControlReply reply = await transaction.SendAsync("commit");

        Assert.True(reply.State == (cut == 0 ? "committed" : "failed"), $"{reply}");
        const string Rows = "SELECT string_agg(n || state, ',' ORDER BY n, state) FROM public.facts WHERE id ";
        string all = $"{Rows} IN ('{id}', '{id} outside')";
        Assert.Equal(
            await Servers.First.ScalarAsync(cut == 0 ? all : $"{Rows} = '{id} outside'", "plain"),
            await Servers.First.ScalarAsync(all, "orders"));
        const string Free = "SELECT pg_try_advisory_xact_lock(7)::text";
        await Until.TrueAsync(
            async () => await Servers.First.ScalarAsync(Free, "orders") == "true", "no lock outlives the transaction");
    }

    /// <summary>The same connection through the sidecar, and to the server.</summary>
    private sealed record Pair(SessionScript Script, RawDriver Lent, RawDriver Plain) : IDisposable
    {
        private readonly SortedDictionary<string, string> _expected = [], _reported = [];

        public char Status { get; private set; }

        public void Compare(List<(char Type, string Body)> expected, List<(char Type, string Body)> actual)
        {
            Assert.Equal(Shown(expected), Shown(actual));
            Assert.Equal(Updated(_expected, expected), Updated(_reported, actual));
            Status = expected[^1].Body[0];
        }

        public void Dispose()
        {
            Lent.Dispose();
            Plain.Dispose();
        }

        private static string Updated(SortedDictionary<string, string> known, List<(char Type, string Body)> responses)
        {
            foreach (string[] report in responses.Where(one => one.Type == 'S').Select(one => one.Body.Split('\0')))
            {
                known[report[0]] = report[1];
            }

            return string.Join(' ', known.Where(one => one.Key is "TimeZone" or "DateStyle" or "is_superuser"));
        }
    }
}
