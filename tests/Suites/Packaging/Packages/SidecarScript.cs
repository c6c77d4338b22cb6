namespace Ccr.Packages;

/// <summary>A shell script's transaction over two databases, through an installed ccr-sidecar.</summary>
internal static class SidecarScript
{
    public static async Task CommitAsync(Shell shell, string program)
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        string[] databases = ["orders", "stock"];
        foreach (string database in databases)
        {
            await server.ExecuteAsync($"CREATE DATABASE {database}");
            await server.ExecuteAsync("CREATE TABLE ledger (id int)", database);
        }

        await shell.RunAsync($$"""
            {{program}} --Ccr:Application=shop --Sidecar:PostgreSql={{Demo.KeptPort.Take()}} \
              '--Ccr:Databases:orders:Connection={{server.TcpConnectionString("orders")}}' \
              '--Ccr:Databases:stock:Connection={{server.TcpConnectionString("stock")}}' 2>sidecar.log &
            soon grep -s 'The sidecar is ready' sidecar.log || { cat sidecar.log; exit 1; }
            {{program}} run -- psql -X -v ON_ERROR_STOP=1 orders -c 'INSERT INTO ledger VALUES (7)' \
              -c '\connect stock' -c 'INSERT INTO ledger VALUES (7)'
            kill $!; wait $!
            """);

        foreach (string database in databases)
        {
            Assert.Equal("7", await server.ScalarAsync("SELECT sum(id) FROM ledger", database));
        }
    }
}
