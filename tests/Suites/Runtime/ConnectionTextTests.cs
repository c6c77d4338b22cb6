using System.Data.Common;
using Ccr.Client.Settings;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Pasted connection strings. They are only parsed: no test opens a connection.</summary>
public sealed class ConnectionTextTests
{
    [Theory]
    [InlineData("host=db port=6 dbname=a user=u password=p", "Host=db;Port=6;Database=a;Username=u;Password=p")]
    [InlineData(" password = p\thost =db\r\nuser= u\n", "Host=db;Username=u;Password=p")]
    [InlineData(@"host='db'password='a \'b\' \\;c=d'", @"Host=db;Password=""a 'b' \;c=d""")]
    [InlineData(@"host=db password=a\ b;c=d'e\", @"Host=db;Password=""a b;c=d'e""")]
    [InlineData("host=db password=a\u00a0b", "Host=db;Password=a\u00a0b")]
    [InlineData("host=db password='a;host=b'", "Host=db;Password='a;host=b'")]
    [InlineData("host=db password=a;host=b", "Host=b")] // ADO.NET takes the last host
    [InlineData("host=a user=u host=b user='' password=", "Host=b")]
    [InlineData("host=/run/none dbname=a options='-c b=c'", "Host=/run/none;Database=a;Options='-c b=c'")]
    [InlineData("hostaddr=::1 sslmode=verify-ca connect_timeout=3", "Host=::1;SslMode=VerifyCA;Timeout=3")]
    [InlineData(
        "host=a,::1,c port=1,2, target_session_attrs=primary", "Host=a:1,[::1]:2,c;TargetSessionAttributes=primary")]
    [InlineData("host=db target_session_attrs=primary keepalives=1", "Host=db;TcpKeepalive=true")]
    [InlineData("postgres://db?target_session_attrs=read-write", "Host=db")]
    [InlineData(
        "postgres://db?target_session_attrs=any&keepalive=5", "Host=db;TargetSessionAttributes=any;Keepalive=5")]
    [InlineData("postgres://db?keepalives=1&keepalives_idle=30", "Host=db;TcpKeepalive=true;TcpKeepaliveTime=30")]
    [InlineData("postgres://db?keepalives_idle=30&keepalives=0", "Host=db")]
    [InlineData("postgres://?keepalives_idle=30&host=/run/none", "Host=/run/none")]
    [InlineData(
        "postgres://db?keepalives_interval=5&keepalives_count=3",
        "Host=db;TcpKeepalive=true;TcpKeepaliveTime=7200;TcpKeepaliveInterval=5")]
    public void Parameters_of_libpq_are_translated(string text, string expected)
    {
        string keywords = ConnectionUrl.ToConnectionString(text, "postgresql");

        Assert.Equal(Sorted(expected), Sorted(keywords));
        Assert.Equal(keywords, ConnectionUrl.ToConnectionString(keywords, "postgresql"));
        using DbDataSource source = XaDatabase.PostgreSql("a", text).Source;
        Assert.DoesNotContain("password", source.ConnectionString, StringComparison.OrdinalIgnoreCase);

        static IEnumerable<string> Sorted(string text) =>
            new NpgsqlConnectionStringBuilder(text).Select(one => $"{one}").Order(StringComparer.Ordinal);
    }

    [Theory]
    [InlineData("host=db")]
    [InlineData("host = a, b ; port = 5")]
    [InlineData("host=db; password=a user=b")]
    [InlineData("password=a; host=db")]
    [InlineData("password=a host=b;server=db")]
    [InlineData("password=a host=b;host=db")]
    [InlineData("password=a user=b")] // a callback sets the host
    [InlineData("options=-c my.password=1;host=db")]
    [InlineData("host=/run/a b=c;database=a")]
    [InlineData("Host=/cloudsql/a:b@c;Username=me@example.com;Password=postgres://a:b@c")]
    [InlineData("Host=a:1,@socket")]
    [InlineData(@"Host=C:\a@b")]
    [InlineData("Host=a,b Port=5;Password=p")] // the first host works
    [InlineData("Host=db;Database='a password=b'")]
    [InlineData("server=(address=a,priority=1),(address=b,priority=2);pwd=p")]
    [InlineData("Driver={PostgreSQL};Server=db;Pwd={a;b}")]
    public void A_string_that_a_driver_can_use_stays_as_it_is(string text) => Assert.All(
        ["postgresql", "mysql"], (string kind) => Assert.Equal(text, ConnectionUrl.ToConnectionString(text, kind)));

    [Theory]
    [InlineData("host=db password='hunter")]
    [InlineData("host=db password=my hunter")]
    [InlineData("host=db password=my hunter=2")]
    [InlineData("host= password=hunter")]
    [InlineData("host=db user= password=hunter")]
    [InlineData("host='db password=hunter' port=5")]
    [InlineData("host=db user=u;password=hunter")]
    [InlineData("host=db hostaddr=::1 password=hunter")]
    [InlineData("user=u password=hunter")]
    [InlineData("Host=db Password=hunter;Database=a")]
    [InlineData("Host=/run/none Password=hunter")]
    [InlineData("Host=db pasword=hunter")]
    [InlineData("Server=db,Port=5,Pwd=hunter")]
    [InlineData("Host=db\nPassword=hunter")]
    [InlineData("host=db&password=hunter")]
    [InlineData("Host=db;Username=u Password=hunter")]
    [InlineData("Host=db;SslMode=Prefer Password=hunter")]
    [InlineData("Host=db;Password=my;hunter;Database=a")]
    [InlineData("Host=db;Password=my;hunter=2")]
    [InlineData("Host=me:hunter@db")]
    [InlineData("Host=postgres://me:hunter@db/a")]
    [InlineData("me:hunter@tcp(db)/a?tls=true")]
    [InlineData("mysql -phunter --host=db")]
    [InlineData("psql 'postgres://me:hunter@db/a?sslmode=require'")]
    [InlineData("postgres://me%3Ahunter%40db/a")]
    [InlineData("postgres://db;password=hunter")]
    [InlineData("postgres://db/a&password=hunter")]
    [InlineData("postgres://db/a?password=my&hunter=2")]
    [InlineData("postgres://db?keepalives=hunter")]
    public void A_mistyped_string_is_rejected_without_its_password(string text) => Assert.DoesNotContain(
        "hunter",
        $"{Assert.Throws<ArgumentException>(() => XaDatabase.PostgreSql("a", text))}"
        + Assert.Throws<ArgumentException>(() => XaDatabase.MySql("a", text)));

    [Theory]
    [InlineData("postgres://me:p@db?sslmod=require", "'sslmod'")]
    [InlineData("host=a,b port=1,2,3", "one for each host")]
    [InlineData("host=db service=shop", "'service'")]
    [InlineData("Password=p;Host=db;Port=x", "'port'")]
    [InlineData("postgres://db?target_session_attrs=standby", "needs a primary")]
    public void The_error_names_the_wrong_setting(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<ArgumentException>(() => XaDatabase.PostgreSql("a", text)).Message);

    [Fact]
    public void The_connection_of_a_DbContext_takes_no_host_with_a_password()
    {
        XaDatabase database = XaDatabase.PostgreSql("a", "Host=/run/none");
        using DbDataSource source = database.Source;
        using DbConnection connection =
            JoiningConnection.ForContext(JoiningDataSource.Of(database), () => Assert.Fail("opened"), () => false);

        Assert.Throws<ArgumentException>(() => connection.ConnectionString = "host=db password=hunter");
    }

    [Fact]
    public void SQL_Server_takes_no_host_with_a_password()
    {
        SqlServerDialect dialect = new();
        dialect.Configure(new() { ConnectionString = @"Server=tcp:db\shop,1433;Password=p" });

        Assert.Throws<ArgumentException>(() => dialect.Configure(new() { ConnectionString = "Server=db Password=p" }));
    }
}
