using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases.Tests.Paper;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases.Tests;

/// <summary>A kind of database is a dialect and a row: one that was made up here does all that the others do.</summary>
public sealed class KindTests
{
    private static readonly DatabaseKind Paper = new("paper", PaperDialect.Instance)
    {
        OtherNames = ["papyrus"],
        Driver = PaperFactory.Instance,
    };

    [Fact]
    public async Task AnActionOverTwoDatabasesOfAMadeUpKindCommits()
    {
        await using TestNode node = await StartAsync("commits");
        await using CcrClient client = await CcrClient.ConnectAsync(node.Layout.ManagerSocket);
        AtomicAction action = await client.OpenAsync();
        foreach (string name in new[] { "book", "shelf" })
        {
            DbDataSource source = PaperFactory.Instance.CreateDataSource($"Paper=commits/{name}");
            XaDatabase database = new($"tokyo.{name}", source, PaperDialect.Instance);
            await using DbCommand command = (await action.OpenAsync(database)).CreateCommand();
            command.CommandText = "alice 5";
            await command.ExecuteNonQueryAsync();
        }

        Assert.True((await action.TransCloseAsync()).IsCommitted);
        Assert.Equal(5, PaperLedger.At("Paper=commits/book").Accounts["alice"]);
        Assert.Equal(5, PaperLedger.At("Paper=commits/shelf").Accounts["alice"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task WhatItsOwnerLeavesPreparedTheManagerEnds(bool isDecided)
    {
        string place = $"left {isDecided}";
        await using TestNode node = await StartAsync(place);
        await using Owner owner = await Owner.ConnectAsync(node);
        AtomicActionId action = owner.NewAction();
        XaName name = owner.Name(action, 1);
        PaperLedger ledger = PaperLedger.At($"Paper={place}/book");
        ApplicationBranch branch = new("tokyo.book", name.Branch, default(BranchNote).ToString());
        owner.Enlist(action, branch);
        ledger.Prepared[name.ToGid()] = [("alice", 5)];
        owner.Prepared(action, branch);
        await owner.SyncAsync();
        Orphan shown = Assert.Single((await node.AskAsync<Orphans>(new AskOrphans(1, null))).Items);
        Assert.Equal(name.ToGid(), shown.Name);
        if (isDecided)
        {
            Assert.IsType<DoneCommit>(await owner.CloseAsync(action));
        }

        await owner.DieAsync();
        await Until.TrueAsync(() => ledger.Prepared.IsEmpty, "the branch is ended");
        Assert.Equal(isDecided ? 5 : 0, ledger.Accounts.GetValueOrDefault("alice"));
    }

    [Fact]
    public async Task AKindThatAProgramServesNoLongerIsNotTakenForAnother()
    {
        bool isServed = true;
        await using TestNode node = await StartAsync("gone", options =>
        {
            if (isServed)
            {
                options.AddKind(Paper);
            }
        });
        await node.StopAsync();
        isServed = false;
        await node.StartAsync();
        const string NotServed = "not scanned. The manager does not serve it.";
        Assert.Equal($"tokyo.book: {NotServed}\ntokyo.shelf: {NotServed}", (await node.ScanAsync()).Text);
        RequestRefused refused = Assert.IsType<RequestRefused>(
            await node.TryAskAsync(new RegisterDatabase(1, "tokyo.new", "paper", "Paper=gone/new", "", "")));
        Assert.Contains("'paper' is no kind of database", refused.Refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void ANameMeansOneKind()
    {
        DatabasesOptions options = new();
        ArgumentException refused = Assert.Throws<ArgumentException>(
            () => options.AddKind(new DatabaseKind("paper", PaperDialect.Instance) { OtherNames = ["MariaDB"] }));
        Assert.Contains("'MariaDB' is a name of the kind mysql", refused.Message, StringComparison.Ordinal);
    }

    /// <summary>A node with two databases of that kind, "tokyo.book" and "tokyo.shelf".</summary>
    private static async Task<TestNode> StartAsync(string place, Action<DatabasesOptions>? configure = null)
    {
        TestNode node = await TestNode.StartNewAsync(configure ?? (static options => options.AddKind(Paper)));
        foreach ((string name, string kind) in new[] { ("book", "paper"), ("shelf", "Papyrus") })
        {
            await node.AskAsync<Accomplished>(
                new RegisterDatabase(1, $"tokyo.{name}", kind, $"Paper={place}/{name}", "", ""));
        }

        return node;
    }
}
