namespace Ccr.Artemis.Tests;

/// <summary>Doors and addresses as people type them.</summary>
public sealed class DoorSyntaxTests
{
    [Theory]
    [InlineData("0.0.0.0:443=shop:8443", "0.0.0.0:443=shop:8443")]
    [InlineData("443=8443", "0.0.0.0:443=shop:8443")]
    [InlineData(" *:443 = SHOP:8443 ", "0.0.0.0:443=shop:8443")]
    [InlineData(":443=:8443", "0.0.0.0:443=shop:8443")]
    [InlineData("LocalHost:80=shop:80", "127.0.0.1:80=shop:80")]
    [InlineData("[::]:443=shop:8443", "[::]:443=shop:8443")]
    [InlineData("shop:5432=db.example:5433", "shop:5432=db.example:5433")]
    [InlineData("Shop:5432=[2001:db8::1]:5432", "shop:5432=[2001:db8::1]:5432")]
    public void A_door_means_the_same_however_it_is_written(string typed, string meant)
    {
        Door door = Door.Parse(typed, "shop");
        Assert.Equal(meant, door.Words("shop"));
        Assert.Equal(door, Door.Parse(meant, "shop"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("443")]
    [InlineData("0.0.0.0:443=other:8443")]
    [InlineData("shop:1=shop:2")]
    [InlineData("0=80")]
    [InlineData("65536=80")]
    [InlineData("80=80=80")]
    [InlineData("www.example:443=shop:8443")]
    public void What_is_no_door_is_refused_with_what_to_write(string typed) =>
        Assert.Contains("Use ", Assert.Throws<FormatException>(() => Door.Parse(typed, "shop")).Message);

    [Theory]
    [InlineData("10.0.0.9/24", "10.0.0.9")]
    [InlineData(" [2001:DB8::9] ", "2001:db8::9")]
    [InlineData("10.9", null)]
    [InlineData("shop.example", null)]
    public void An_address_is_a_whole_one(string typed, string? meant)
    {
        if (meant is null)
        {
            Assert.Throws<FormatException>(() => ServiceAddress.Parse(typed));
        }
        else
        {
            Assert.Equal(meant, ServiceAddress.Parse(typed).ToString());
        }
    }

    [Fact]
    public void Settings_from_before_there_were_doors_have_none() =>
        Assert.Empty(GroupSettings.Of("""{ "Keep": 3, "Files": [] }"""u8).Doors);
}
