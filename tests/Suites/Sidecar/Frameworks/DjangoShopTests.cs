using System.Net;
using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>A shop in Django 6 takes an order. Only its middleware differs from the run without Ccr.</summary>
[Trait("Category", "Long")]
[Needs($"{CurrentPython} {Wheel}")]
public sealed class DjangoShopTests(Stage stage) : RealApplicationTest(stage)
{
    protected override string Table => "django_shop_order";

    protected override int HookCount => 1;

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await folder.InstallWheelAsync();
        Directory.CreateDirectory(folder.PathOf("mails"));
        return [Prerequisites.Find(CurrentPython), "-m", "django_shop"];
    }

    protected override Task<string> RowsAsync(string name) => QueryAsync($"""
        SELECT format('users %s, stock %s, orders %s, jobs %s',
            array(SELECT email FROM auth_user WHERE username = '{name}'),
            array(SELECT stock FROM django_shop_product WHERE name = '{name}'),
            array(SELECT count FROM {Table} JOIN auth_user u ON u.id = customer_id WHERE username = '{name}'),
            array(SELECT task FROM django_shop_job WHERE args ? '{name}'))
        """);

    protected override Task<string[]> HooksAsync(string name) => Task.FromResult<string[]>(
    [
        .. Directory.GetFiles(Stage.Folder.PathOf("mails")).SelectMany(File.ReadLines)
            .Where(line => line.StartsWith($"Subject: {name} ", StringComparison.Ordinal)),
    ]);

    private protected override async Task OperateAsync(ProgramTransaction? transaction, string name)
    {
        await SendAsync(transaction, new(HttpMethod.Post, $"products/{name}"), HttpStatusCode.OK);
        await SendAsync(transaction, new(HttpMethod.Post, $"orders/{name}"), HttpStatusCode.OK);
    }
}
