using Ccr.Databases.Testing;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases.Tests;

/// <summary>What an operator sees of prepared branches, and may do to them.</summary>
[Collection("Clusters")]
public sealed class OrphanTests(Clusters clusters) : IAsyncLifetime
{
    private TestNode _node = null!;
    private Owner _owner = null!;

    public async ValueTask InitializeAsync()
    {
        _node = await TestNode.StartNewAsync();
        await _node.RegisterAsync("tokyo.orders", clusters.Cluster, "orders");
        await _node.RegisterAsync("tokyo.stock", clusters.Cluster, "stock");
        _owner = await Owner.ConnectAsync(_node);
    }

    public async ValueTask DisposeAsync()
    {
        await _owner.DisposeAsync();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task ForeignBranchesAreShownAndNeverTouched()
    {
        const string Gid = "00000000-0000-0000-0000-000000000000/4711";
        await using Work work = await BeginAsync(Gid);
        await work.PrepareAsync();
        await _node.ScanAsync();
        await _node.ScanAsync();
        Orphan orphan = await OneAsync(Gid);
        Assert.Equal(
            ("foreign", "tokyo.orders", "ccr", null),
            (orphan.Verdict, orphan.Database, orphan.Owner, orphan.Action));
        Assert.True(orphan.Locks > 0);
        foreach (OrphanDecision decision in Enum.GetValues<OrphanDecision>())
        {
            RequestRefused refused = Assert.IsType<RequestRefused>(await ResolveAsync(Gid, decision));
            Assert.Equal(RefusalCode.NotPermitted, refused.Refusal.Code);
            Assert.Contains($"ROLLBACK PREPARED '{Gid}'", refused.Refusal.Text, StringComparison.Ordinal);
        }

        await work.RunAsync($"ROLLBACK PREPARED '{Gid}'");
    }

    [Fact]
    public async Task WhatIsAtWorkIsSaidToBeLiveAndNotEnded()
    {
        (Work orders, Work stock, AtomicActionId action) =
            await _owner.PrepareBothAsync(clusters.Cluster, clusters.NewRow());
        await using (orders)
        await using (stock)
        {
            Orphan orphan = await OneAsync(orders.Gid);
            Assert.Equal(("live", action), (orphan.Verdict, orphan.Action));
            Assert.Equal(_owner.Manager.ToString(), orphan.Manager);
            RequestRefused refused = Assert.IsType<RequestRefused>(
                await ResolveAsync(orders.Gid, OrphanDecision.Rollback));
            Assert.Contains("is still active", refused.Refusal.Text, StringComparison.Ordinal);
            await _owner.DieAsync();
            await GoneAsync(orders.Gid);
            await GoneAsync(stock.Gid);
        }
    }

    [Fact]
    public async Task AnotherLogsBranchIsLeftToItUnlessAnOperatorEndsItByHand()
    {
        XaName name = _owner.Name(_owner.NewAction(), 1) with
        {
            Manager = _owner.Manager with { Log = new LogIdentity(new UInt128(1, 1)) },
        };
        await using Work work = await BeginAsync(name.ToGid());
        await work.PrepareAsync();
        await _owner.DieAsync();
        await _node.ScanAsync();
        Assert.StartsWith("not mine: ", (await OneAsync(work.Gid)).Verdict, StringComparison.Ordinal);
        RequestRefused refused = Assert.IsType<RequestRefused>(await ResolveAsync(work.Gid, OrphanDecision.AsLogged));
        Assert.Equal(RefusalCode.NotMine, refused.Refusal.Code);

        Assert.IsType<Accomplished>(await ResolveAsync(work.Gid, OrphanDecision.Rollback));
        await GoneAsync(work.Gid);
        Orphans after = await _node.AskAsync<Orphans>(new AskOrphans(1, "tokyo.orders"));
        Assert.Contains(after.Notes, note => note.Contains("anna rolled back it manually", StringComparison.Ordinal));
    }

    [Fact]
    public async Task AnOrphanThatTheLogDoesNotKnowIsRolledBackWhenAskedFor()
    {
        XaName name = _owner.Name(_owner.NewAction(), 1);
        await using Work work = await BeginAsync(name.ToGid());
        await work.PrepareAsync();
        Assert.Equal("live", (await OneAsync(work.Gid)).Verdict); // its identifier is leased
        await _owner.DieAsync();
        await Until.TrueAsync(async () => (await OneAsync(work.Gid)).Verdict == "roll back", "the lease is over");
        Accomplished done = Assert.IsType<Accomplished>(await ResolveAsync(work.Gid, OrphanDecision.AsLogged));
        Assert.Contains("roll back", done.Text, StringComparison.Ordinal);
        await GoneAsync(work.Gid);
    }

    [Fact]
    public async Task WhatIsCommittedByHandAgainstTheLogIsRecordedAsDamage()
    {
        int row = clusters.NewRow();
        XaName name = _owner.Name(_owner.NewAction(), 1);
        await using Work work = await BeginAsync(name.ToGid(), row);
        await work.PrepareAsync();
        await _owner.DieAsync();
        await Until.TrueAsync(async () => (await OneAsync(work.Gid)).Verdict == "roll back", "the lease is over");
        Assert.IsType<Accomplished>(await ResolveAsync(work.Gid, OrphanDecision.Commit));
        Assert.Equal(1, await clusters.ValueOfAsync("orders", row));
        Damage damage = null!;
        await Until.TrueAsync(
            async () =>
            {
                Actions actions = await _node.AskAsync<Actions>(new AskActions(1, name.Action, true, 10));
                damage = actions.Items.SelectMany(one => one.Damages).FirstOrDefault()!;
                return damage is not null;
            },
            "damage is recorded");
        Assert.Equal(DamageTaken.Committed, damage.Taken);
        Assert.Contains("anna committed it manually", damage.Text, StringComparison.Ordinal);
        await Until.TrueAsync(
            async () => (await _node.AskAsync<Orphans>(new AskOrphans(1, null))).Notes.Count == 0,
            "the manager has noted it, and it is not kept twice");
    }

    /// <summary>Its name holds no more than a hash of the log: where to ask comes before what to do by hand.</summary>
    [Fact]
    public async Task AnAssistedBranchOfAnotherNodeIsNotCalledForeign()
    {
        NodeName other = NodeName.Parse("osaka");
        ManagerIdentity manager = new(other, new LogIdentity(new UInt128(5, 5)), 1);
        AtomicActionId action = new(AeTitle.Of(other), Suffix.OfCounter(1, 7));
        await using Work work = await BeginAsync($"{AssistedName.For(manager, action)}/-4711");
        await work.PrepareAsync();
        Assert.Equal("not mine: maybe another node's, or a lost log's", (await OneAsync(work.Gid)).Verdict);
        RequestRefused refused = Assert.IsType<RequestRefused>(await ResolveAsync(work.Gid, OrphanDecision.AsLogged));
        string text = refused.Refusal.Text;
        Assert.Equal(RefusalCode.NotMine, refused.Refusal.Code);
        int ask = text.IndexOf("run 'ccrctl orphans' at every node", StringComparison.Ordinal);
        Assert.InRange(ask, 0, text.IndexOf("COMMIT PREPARED", StringComparison.Ordinal));
        await work.RunAsync($"ROLLBACK PREPARED '{work.Gid}'");
    }

    [Fact]
    public void AnAssistedBranchOfAPeerIsKnownByItsLog()
    {
        ManagerIdentity osaka = new(NodeName.Parse("osaka"), new LogIdentity(new UInt128(5, 5)), 3);
        AtomicActionId action = new(AeTitle.Of(osaka.Node), Suffix.OfCounter(1, 7));
        Assert.True(AssistedName.TryParse($"{AssistedName.For(osaka, action)}/1", out AssistedName name));
        Assert.Equal(osaka.Node, new KnownNodes([_owner.Manager, osaka]).NodeOf(name));
        Assert.Null(new KnownNodes([_owner.Manager]).NodeOf(name));
    }

    /// <summary>Whoever may prepare a transaction would have a superuser run a statement.</summary>
    [Fact]
    public async Task SqlToCopyHoldsTheNameInQuotes()
    {
        const string Gid = "x' ; ALTER ROLE poor SUPERUSER; --\u001b[8m";
        await using Work work = await BeginAsync("in the way");
        await work.RunAsync($"PREPARE TRANSACTION {SqlText.Literal(Gid)}");
        RequestRefused refused = Assert.IsType<RequestRefused>(
            await ResolveAsync(Printable.Of(Gid), OrphanDecision.AsLogged));
        string text = refused.Refusal.Text;
        Assert.DoesNotContain('\u001b', text);
        int from = text.IndexOf("ROLLBACK PREPARED ", StringComparison.Ordinal);
        await work.RunAsync(text[from..].TrimEnd('.'));
        Assert.DoesNotContain(
            (await _node.AskAsync<Orphans>(new AskOrphans(1, null))).Items, one => one.Name == Gid);
    }

    /// <summary>PgBouncer before 1.21 tells the driver any number for that of its session's process.</summary>
    [Fact]
    public async Task WhatADriverPreparedBehindAPoolerIsRolledBackWhenItsProgramIsGone()
    {
        await using PgBouncer pooler = await PgBouncer.StartAsync(clusters.Cluster);
        string prepared;
        do
        {
            await using Npgsql.NpgsqlConnection one = new(
                pooler.ConnectionString("Pooling=false;Enlist=false").Replace(
                    "Database=postgres", "Database=orders", StringComparison.Ordinal));
            await one.OpenAsync();
            prepared = $"{AssistedName.For(_owner.Manager, _owner.NewAction())}/{one.ProcessID}";
            await using Npgsql.NpgsqlCommand command = new(
                $"BEGIN; UPDATE t SET v = v + 1 WHERE id = {clusters.NewRow()}; PREPARE TRANSACTION '{prepared}'", one);
            await command.ExecuteNonQueryAsync();
        }
        while (!prepared.Contains("/-", StringComparison.Ordinal)); // half of the numbers are

        await _owner.DieAsync();
        await Until.TrueAsync(
            async () =>
            {
                await _node.ScanAsync();
                return await clusters.Cluster.ScalarAsync(
                    $"SELECT count(*) FROM pg_prepared_xacts WHERE gid LIKE '{prepared[..10]}%'") == "0";
            },
            "they are rolled back");
    }

    private Task<Work> BeginAsync(string gid, int? row = null) => Work.BeginAsync(
        clusters.Cluster.ConnectionString("orders"), "tokyo.orders", gid, row ?? clusters.NewRow());

    private async Task<Orphan> OneAsync(string gid) =>
        (await _node.AskAsync<Orphans>(new AskOrphans(1, null))).Items.Single(one => one.Name == gid);

    private Task<SessionMessage> ResolveAsync(string gid, OrphanDecision decision) =>
        _node.TryAskAsync(new ResolveOrphan(1, "tokyo.orders", gid, decision, "anna"));

    private Task GoneAsync(string gid) => Until.TrueAsync(
        async () => await clusters.Cluster.ScalarAsync(
            $"SELECT count(*) FROM pg_prepared_xacts WHERE gid = '{gid}'") == "0",
        $"{gid} is finished");
}
