using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>
/// A subordinate that has promised is looked for where it was met last: the decision's record names that address, and a
/// restarted superior has no other (SEM-7).
/// </summary>
public sealed class MovedNodeTests
{
    private readonly Cluster _cluster = new(null, "tokyo", "osaka", "nagoya");
    private readonly FakeServer _late;

    public MovedNodeTests()
    {
        _late = _cluster["nagoya"].Servers[0];
        _late.Silent = order => order is Prepare;
        var client = new FakeClient(_cluster["tokyo"]);
        client.Open("osaka.files", "nagoya.files");
        _cluster.Run();
        client.Close();
        _cluster.Run();
        Assert.Contains("C-READY-RI", _cluster.Sent);
    }

    [Fact]
    public void TheNewestAddressIsOnRecord()
    {
        foreach (string address in (string[])["osaka:2", "osaka:3"])
        {
            Node osaka = _cluster["osaka"];
            osaka.Crash();
            osaka.Address = address;
            osaka.Start();
            _cluster.Advance(10); // it asks, and is told "retry later": nagoya has not voted
        }

        Assert.Equal(2, _cluster.Sent.Count(s => s == "C-RECOVER-RC(retry-later)"));
        Assert.Equal("osaka:3", AddressOnRecord());
    }

    [Fact]
    public void AnAddressIsNotLostWithItsAssociation()
    {
        _cluster["tokyo"].BreakLinksTo(_cluster["osaka"], "the connection broke");
        Assert.Equal("osaka:1", AddressOnRecord());
    }

    private string AddressOnRecord()
    {
        Prepare asked = _late.Orders.OfType<Prepare>().Single();
        _late.Prepared[(asked.Action, asked.Branch)] = _late.Node.Self;
        _late.Node.FromSession(_late.Session, new Ready(_late.Name, asked.Action, asked.Branch));
        _cluster.Run();
        LogCommit decision = _cluster["tokyo"].Durable.OfType<LogCommit>().Single();
        return decision.Subordinates.Single(s => s.Node == _cluster["osaka"].Name).Address;
    }
}
