using System.Text.Json;
using Ccr.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;

namespace Ccr.Runtime.Tests;

/// <summary>A model with each kind of member that a change tracker follows.</summary>
internal sealed class BasketContext(DbContextOptions<BasketContext> options) : DbContext(options)
{
    /// <summary>Each can be applied twice, and after each other.</summary>
    public static Dictionary<string, Action<BasketContext, Basket>> Changes { get; } = new()
    {
        ["a value"] = (_, basket) => basket.Version++,
        ["a shadow value"] = (db, basket) => db.Entry(basket).Property<int>("Hidden").CurrentValue++,
        ["a list of values"] = (_, basket) => basket.Codes.Add(1),
        ["a complex value"] = (_, basket) => basket.Size.Value++,
        ["a complex collection"] = (_, basket) => basket.Boxes.Add(new()),
        ["an owned entity"] = (_, basket) => basket.Note = new() { Text = basket.Note.Text + "x" },
        ["a new child"] = (_, basket) => basket.Lines.Add(new() { Value = 9 }),
        ["an orphan"] = (_, basket) => basket.Lines.Remove(basket.Lines.MinBy(one => one.Value)!),
        ["a new link"] = (_, basket) => basket.Tags.Add(new()),
        ["a removed link"] = (_, basket) => basket.Tags.RemoveAt(0),
        ["a new parent"] = (db, basket) => db.Add(new Basket { Lines = [basket.Lines.MaxBy(one => one.Value)!] }),
    };

    public IQueryable<Basket> Baskets =>
        Set<Basket>().Include(one => one.Lines).Include(one => one.Tags).OrderBy(one => one.Id).AsSingleQuery();

    public static DbContextOptions<BasketContext> OptionsOf(CcrRuntime ccr) =>
        new DbContextOptionsBuilder<BasketContext>().UseNpgsql().UseCcr(ccr.Database("orders")).Options;

    public static async Task SeedAsync(CcrRuntime ccr)
    {
        await using BasketContext db = new(OptionsOf(ccr));
        await db.Database.GetDbConnection().ExecuteAsync(db.Database.GenerateCreateScript());
        db.Add(new Basket { Lines = [new() { Value = 1 }, new() { Value = 2 }, new()], Tags = [new(), new()] });
        await db.SaveChangesAsync();
    }

    /// <summary>What the database has, without generated keys.</summary>
    public async Task<string> DumpAsync()
    {
        ChangeTracker.Clear();
        return await Set<Tag>().CountAsync() + JsonSerializer.Serialize((await Baskets.ToListAsync()).Select(
            one => new object[]
            {
                one.Version, Entry(one).Property<int>("Hidden").CurrentValue, one.Codes, one.Size, one.Boxes, one.Note,
                one.Lines.Select(line => line.Value).Order(), one.Tags.Count,
            }));
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Basket>(basket =>
    {
        basket.Property(one => one.Version).IsConcurrencyToken();
        basket.Property<int>("Hidden");
        basket.ComplexProperty(one => one.Size);
        basket.ComplexProperty(one => one.Limit);
        basket.ComplexCollection(one => one.Boxes).ToJson();
        basket.OwnsOne(one => one.Note);
        basket.HasMany(one => one.Lines).WithOne().IsRequired();
        basket.HasMany(one => one.Tags).WithMany();
    });

    internal sealed class Basket
    {
        public int Id { get; set; }

        public int Version { get; set; }

        public List<int> Codes { get; set; } = [];

        public Size Size { get; set; } = new();

        public Size? Limit { get; set; }

        public List<Size> Boxes { get; set; } = [new()];

        public Note Note { get; set; } = new();

        public HashSet<Line> Lines { get; init; } = [];

        public List<Tag> Tags { get; init; } = [];
    }

    internal sealed class Size
    {
        public int Value { get; set; }
    }

    internal sealed class Note
    {
        public string Text { get; set; } = "";
    }

    internal sealed class Line
    {
        public int Id { get; set; }

        public int Value { get; set; }
    }

    internal sealed class Tag
    {
        public int Id { get; set; }
    }
}
