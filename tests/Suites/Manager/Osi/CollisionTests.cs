namespace Ccr.Osi.Tests;

/// <summary>
/// What crosses a resynchronization. With isAtSender, the rollback has already reached the other end's layers when its
/// lane sends; otherwise the two cross on the wire.
/// </summary>
public sealed class CollisionTests
{
    private readonly AssociationPair _pair = AssociationPair.Active();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_rollback_purges_the_vote(bool isAtSender)
    {
        Assert.Equal([new RollbackRi()], Cross(_pair.Superior, _pair.Subordinate, new ReadyRi(), isAtSender));
        _pair.Up(new RollbackRc()).AssertReusable();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_rollback_of_the_subordinate_purges_prepare(bool isAtSender)
    {
        Assert.Equal([new RollbackRi()], Cross(_pair.Subordinate, _pair.Superior, new PrepareRi(), isAtSender));
        _pair.Down(new RollbackRc()).AssertReusable();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Of_two_rollbacks_that_of_the_initiator_wins(bool isAtSender)
    {
        Assert.Equal([new RollbackRi()], Cross(_pair.Superior, _pair.Subordinate, new RollbackRi(), isAtSender));
        _pair.Up(new RollbackRc()).AssertReusable();
    }

    [Fact]
    public void The_initiator_wins_even_if_the_other_rollback_has_arrived() =>
        _pair.Up(new RollbackRi()).Down(new RollbackRi()).Up(new RollbackRc()).AssertReusable();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_layers_answer_a_rollback_that_crosses_no_change(bool isAtSender)
    {
        Cross(_pair.Superior, _pair.Subordinate, Unchanged, isAtSender);
        Assert.Equal([new RollbackRc()], _pair.DeliverApdus(_pair.Subordinate));
        _pair.AssertReusable();
    }

    [Fact]
    public void A_rollback_is_not_sent_after_no_change_has_arrived()
    {
        _pair.Up(Unchanged).Superior.Send(new RollbackRi());
        Assert.Empty(_pair.Superior.TakeOutput());
        _pair.AssertReusable();
    }

    [Fact]
    public void A_purged_log_position_is_reported_again()
    {
        _pair.Subordinate.Send(new ReadyRi(), logPosition: 77);
        _pair.Down(new RollbackRi());
        Assert.Empty(_pair.Deliver(_pair.Subordinate));
        _pair.Subordinate.Send(new RollbackRc(), logPosition: 77);
        Assert.Equal(new MessageReceived(new Reached(77)), _pair.Deliver(_pair.Subordinate)[0]);
    }

    [Fact]
    public void A_rollback_purges_the_messages_of_its_branch()
    {
        _pair.Superior.Send(new ExtendData(0, 1, "tokyo.audit"));
        _pair.Up(new RollbackRi()).Superior.Send(new ExtendData(0, 2, "tokyo.stock"));
        Assert.Empty(_pair.Deliver(_pair.Superior));
        _pair.Down(new RollbackRc()).AssertReusable();
    }

    [Fact]
    public void Two_releases_that_cross_both_succeed()
    {
        _pair.Up(Unchanged).Superior.Release();
        _pair.Subordinate.Release();
        Assert.Contains("released", _pair.Settle().Superior.End!.Why.Text);
        Assert.Contains("released", _pair.Subordinate.End!.Why.Text);
    }

    [Theory]
    [InlineData("2A0131", "serial number 1", false)] // lower than proposed, as from ISODE
    [InlineData("2A06393939303030", "serial number 999000", true)]
    public void Serial_numbers_continue_from_the_acknowledgment(string parameter, string expected, bool isLow)
    {
        _pair.Down(new RollbackRi()).Superior.Receive(
            new HandwrittenCaller().Tsdu($"020022{(parameter.Length / 2) + 15:X2}{parameter}"
                + "C10D300B61093007020103A002A800"), []);
        _pair.Superior.Send(BeginOf(2));
        Assert.Contains($"MinorSyncPoint, {expected}\n", Describe(_pair.Superior.TakeOutput()));
        Assert.Equal(isLow, _pair.Superior.IsLowOnSerials);
    }

    [Fact]
    public void A_subordinate_lets_the_superior_choose_who_has_the_token()
    {
        _pair.Subordinate.Send(new RollbackRi());
        Assert.Contains("1A01081B0101", Convert.ToHexString(_pair.Subordinate.TakeOutput()));
    }

    /// <summary>Returns what the user at <paramref name="other"/> receives.</summary>
    private Apdu[] Cross(OsiAssociation rollingBack, OsiAssociation other, Apdu apdu, bool isAtSender)
    {
        rollingBack.Send(new RollbackRi());
        Apdu[] early = isAtSender ? _pair.DeliverApdus(rollingBack) : [];
        other.Send(apdu);
        return [.. early, .. _pair.DeliverApdus(rollingBack)];
    }
}
