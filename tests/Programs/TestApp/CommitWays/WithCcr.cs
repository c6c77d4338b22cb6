using System.Transactions;

namespace Ccr.TestApp.CommitWays;

/// <summary>The transactions of a program that uses Ccr.</summary>
internal sealed class WithCcr(CcrRuntime ccr)
{
    public Func<int, Task> Named(string way) => way switch
    {
        "ccr-run" => row => ccr.RunAsync(async cancel =>
        {
            await Work.UpdateAsync(await ccr.OpenAsync("orders", cancel), row);
            await Work.UpdateAsync(await ccr.OpenAsync("stock", cancel), row);
        }),
        "ccr-one" => row =>
            ccr.RunAsync(async cancel => await Work.UpdateAsync(await ccr.OpenAsync("orders", cancel), row)),
        "ccr-scope" => ScopeAsync,
        _ => throw new ArgumentException($"There is no way {way}.", nameof(way)),
    };

    /// <summary>Plain Npgsql's scope, with the one line that assisted mode adds.</summary>
    public async Task AssistedAsync(ByHand plain, int row)
    {
        using TransactionScope scope = Work.NewScope();
        await ccr.AssistAsync(["orders", "stock"]);
        await plain.UpdateBothAsync(row);
        scope.Complete();
    }

    private async Task ScopeAsync(int row)
    {
        using TransactionScope scope = Work.NewScope();
        await Work.UpdateAsync(await ccr.OpenAsync("orders"), row);
        await Work.UpdateAsync(await ccr.OpenAsync("stock"), row);
        scope.Complete();
    }
}
