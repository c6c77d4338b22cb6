namespace Ccr.Ccrctl.Tests;

/// <summary>No mistake makes ccrctl print the password of a store.</summary>
public sealed class StoreSecretTests
{
    [Theory]
    [InlineData(2, "status", "--store", "Host=/none;Password=a;hunter2=b")]
    [InlineData(2, "status", "--kind", "mysql", "--store", "Host=/none;Password=a;hunter2=b")]
    [InlineData(2, "status", "--store", "Host=/none;Port=hunter2")]
    [InlineData(2, "status", "--store", "postgres://me:hunter2/x@none/db")]
    [InlineData(2, "status", "--store", "Host=/none;", "Password=hunter2")]
    [InlineData(2, "status", "--store", "Password=hunter2", "--data", "none")]
    [InlineData(2, "databases", "--store", "postgres://me:hunter2@none/db")]
    [InlineData(2, "databases", "--store=Password=hunter2")]
    [InlineData(2, "status", "--store", "Host=/none Password=hunter2")]
    [InlineData(3, "list", "--store", "host=/none user=me password=hunter2")]
    [InlineData(3, "list", "--store", "Host=/none;Username=me;Password=hunter2")]
    [InlineData(3, "orphans", "--kind", "mariadb", "--store", "Host=/none;Username=me;Password=hunter2")]
    public async Task A_store_that_cannot_be_read_is_an_error_without_the_password(int code, params string[] words)
    {
        Shell shell = new();

        Assert.Equal(code, await shell.RunAsync(words));

        Assert.Empty(shell.Output.ToString());
        Assert.StartsWith("ccrctl: ", shell.Error.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", shell.Error.ToString(), StringComparison.OrdinalIgnoreCase);
    }
}
