using System.ComponentModel.DataAnnotations;
using Microsoft.EntityFrameworkCore;

namespace Ccr.EfCore.Tests.Generated;

internal sealed class Library(DbContextOptions options) : DbContext(options)
{
    public DbSet<Author> Authors => Set<Author>();

    public DbSet<Book> Books => Set<Book>();

    /// <summary>The statements that create or empty the tables, and add three authors.</summary>
    public static string Reset(string identity) => $"""
        CREATE TABLE IF NOT EXISTS authors (id {identity} PRIMARY KEY, name varchar(40) UNIQUE, version int NOT NULL);
        CREATE TABLE IF NOT EXISTS books (id {identity} PRIMARY KEY, authorid int NOT NULL, title varchar(40));
        CREATE TABLE IF NOT EXISTS notes (text varchar(40));
        DELETE FROM notes;
        TRUNCATE authors{(identity == "serial" ? " RESTART IDENTITY" : "")};
        TRUNCATE books{(identity == "serial" ? " RESTART IDENTITY" : "")};
        INSERT INTO authors (name, version) VALUES ('first', 0), ('second', 0), ('third', 0)
        """;

    public string Tracked() => string.Join(
        ' ', ChangeTracker.Entries().Select(entry => $"{entry.State}:{entry.Entity}").Order(StringComparer.Ordinal));

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Author>().ToTable("authors");
        modelBuilder.Entity<Book>().ToTable("books");
        foreach (var property in modelBuilder.Model.GetEntityTypes().SelectMany(type => type.GetProperties()))
        {
            property.SetColumnName(property.Name.ToLowerInvariant());
        }
    }
}

internal sealed class Author
{
    public int Id { get; set; }

    public string Name { get; set; } = "";

    [ConcurrencyCheck]
    public int Version { get; set; }

    public List<Book> Books { get; } = [];

    public override string ToString() => $"{Id}/{Name}/{Version}[{string.Join(',', Books.Select(one => one.Title))}]";
}

internal sealed class Book
{
    public int Id { get; set; }

    public int AuthorId { get; set; }

    public string Title { get; set; } = "";

    public override string ToString() => $"{Id}/{AuthorId}/{Title}";
}
