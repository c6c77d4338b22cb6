using System.Data.Common;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Brokers.Tests;

/// <summary>Npgsql 11 has no multiplexing, and only this suite runs with version 10.</summary>
public sealed class MultiplexingTests
{
    [Fact]
    public void A_source_that_shares_its_sessions_is_refused_in_words()
    {
        using DbDataSource source = NpgsqlDataSource.Create("Host=nowhere;Enlist=false;Multiplexing=true");
        ArgumentException e = Assert.Throws<ArgumentException>(
            () => new XaDatabase("orders", source, PostgreSqlDialect.Instance));
        Assert.Contains("Multiplexing", e.Message, StringComparison.Ordinal);
    }
}
