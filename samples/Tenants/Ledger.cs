using Ccr;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;

namespace Tenants;

/// <summary>The entries of one tenant.</summary>
internal sealed class Ledger(XaDatabase database, params TenantSetting[] settings) : DbContext
{
    public DbSet<Entry> Entries => Set<Entry>();

    protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) =>
        optionsBuilder.UseNpgsql().UseCcr(database).AddInterceptors(settings);
}

internal sealed class Entry
{
    public Guid Id { get; init; }

    public int Amount { get; init; }
}
