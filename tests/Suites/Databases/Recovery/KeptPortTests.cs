using Ccr.Demo;

namespace Ccr.Resources.Databases.Tests;

public sealed class KeptPortTests
{
    [Fact]
    public void No_connection_gets_the_port_of_a_server_that_is_down() =>
        Assert.InRange(KeptPort.Take(), 1024, KeptPort.EndBefore(
            File.ReadAllText("/proc/sys/net/ipv4/ip_local_port_range")) - 1);

    [Theory]
    [InlineData("32768\t60999\n", 32768)]
    [InlineData("20000\t60999\n", 20000)]
    [InlineData("1024\t65535\n", 32768)]
    [InlineData("10100\t65535\n", 32768)]
    public void Where_connections_get_nearly_all_ports_any_has_to_do(string range, int end) =>
        Assert.Equal(end, KeptPort.EndBefore(range));

    [Fact]
    public void No_other_server_gets_it_either()
    {
        int port = KeptPort.Take();
        InvalidOperationException none = Assert.Throws<InvalidOperationException>(
            () => KeptPort.Take(port, port + 1));
        Assert.Contains($"{port}", none.Message, StringComparison.Ordinal);
    }
}
