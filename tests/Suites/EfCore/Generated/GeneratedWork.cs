using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EfCore.Tests.Generated;

/// <summary>
/// One attempt of a program that a seed makes of EF Core's operations. It never changes the first author, whom a
/// validator may have loaded.
/// </summary>
/// <param name="library">The context.</param>
/// <param name="seed">Chooses the operations.</param>
/// <param name="nests">True in RunAsync. In EF Core's own transaction, a savepoint stands for BeginTransaction.</param>
/// <param name="conflict">A statement that fails with a conflict, or null.</param>
/// <param name="results">Gets each operation and its result.</param>
internal sealed class GeneratedWork(Library library, int seed, bool nests, string? conflict, List<string> results)
{
    private readonly Random _random = new(seed);
    private int _steps, _conflictAt;
    private bool _isNested;

    private Func<Task>[] Operations =>
    [
        QueryAsync, AddAuthorAsync, AddBookAsync, RenameAsync, CatchDuplicateAsync, ResolveStaleRowAsync,
        SaveInLoopAsync, ExecuteUpdateAsync, RawSqlAsync, CommandAsync, SavepointAsync, NestedAsync,
    ];

    private string Name => $"n{_steps}";

    public async Task RunAsync()
    {
        _conflictAt = _random.Next(1, 7);
        await StepsAsync(6);
        await QueryAsync();
        if (_random.Next(6) == 0)
        {
            throw new FormatException("The work fails.");
        }
    }

    private async Task StepsAsync(int count)
    {
        for (int i = 0; i < count; i++)
        {
            if (++_steps == _conflictAt && conflict is not null)
            {
                await library.Database.ExecuteSqlRawAsync(conflict);
            }

            Func<Task> operation = Operations[_random.Next(Operations.Length - (_steps > 8 ? 2 : 0))];
            results.Add(operation.Method.Name);
            await operation();
        }
    }

    private async Task SaveAsync() =>
        results.Add($"{(_random.Next(3) == 0 ? library.SaveChanges() : await library.SaveChangesAsync())} saved");

    private async Task QueryAsync() => results.Add(string.Join(' ', _random.Next(2) == 0
        ? await library.Books.OrderBy(one => one.Id).ToListAsync<object>()
        : await library.Authors.AsNoTracking().OrderBy(one => one.Id).ToListAsync<object>()));

    private Task AddAuthorAsync()
    {
        library.Add(new Author { Name = Name, Books = { new Book { Title = Name } } });
        return SaveAsync();
    }

    private Task AddBookAsync()
    {
        library.Add(new Book { AuthorId = _random.Next(1, 3), Title = Name });
        return SaveAsync();
    }

    /// <summary>The author may be stale after a rollback to a savepoint, as it is without Ccr.</summary>
    private async Task RenameAsync()
    {
        Author author = await library.Authors.SingleAsync(one => one.Id == 2);
        (author.Name, author.Version) = (Name, author.Version + 1);
        try
        {
            await SaveAsync();
        }
        catch (DbUpdateConcurrencyException stale)
        {
            results.Add("stale");
            stale.Entries[0].OriginalValues.SetValues((await stale.Entries[0].GetDatabaseValuesAsync())!);
            await SaveAsync();
        }
    }

    private async Task CatchDuplicateAsync()
    {
        Author duplicate = new() { Name = "third" };
        library.AddRange(new Author { Name = Name }, duplicate);
        results.Add((await Assert.ThrowsAsync<DbUpdateException>(SaveAsync)).InnerException!.GetType().Name);
        library.Entry(duplicate).State = EntityState.Detached;
        await SaveAsync();
    }

    private async Task ResolveStaleRowAsync()
    {
        await library.Authors.SingleAsync(one => one.Id == 2);
        await ExecuteUpdateAsync();
        library.Add(new Book { AuthorId = 3, Title = Name });
        await RenameAsync();
    }

    private async Task SaveInLoopAsync()
    {
        foreach (int author in library.Authors.Where(one => one.Id < 3).OrderBy(one => one.Id).Select(one => one.Id))
        {
            library.Add(new Book { AuthorId = author, Title = Name });
            await SaveAsync();
        }
    }

    private async Task ExecuteUpdateAsync() => results.Add($"{await library.Authors.Where(one => one.Id == 2)
        .ExecuteUpdateAsync(set => set.SetProperty(one => one.Version, one => one.Version + 10))} updated");

    private Task<int> RawSqlAsync() => library.Database.ExecuteSqlAsync($"INSERT INTO notes VALUES ({Name})");

    /// <summary>The program relies on the open connection of the transaction.</summary>
    private async Task CommandAsync()
    {
        await using DbCommand command = library.Database.GetDbConnection().CreateCommand();
        command.Transaction = library.Database.CurrentTransaction!.GetDbTransaction();
        command.CommandText = "SELECT count(*) FROM notes";
        results.Add($"{await command.ExecuteScalarAsync()} notes");
    }

    private async Task SavepointAsync()
    {
        IDbContextTransaction transaction = library.Database.CurrentTransaction!;
        string name = Name;
        await transaction.CreateSavepointAsync(name);
        await StepsAsync(2);
        await (_random.Next(3) switch
        {
            0 => transaction.RollbackToSavepointAsync(name),
            1 => transaction.ReleaseSavepointAsync(name),
            _ => Task.CompletedTask,
        });
    }

    private async Task NestedAsync()
    {
        if (_isNested)
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => library.Database.BeginTransactionAsync());
            return;
        }

        IDbContextTransaction outer = library.Database.CurrentTransaction!;
        string name = Name;
        await using IDbContextTransaction? nested = nests ? await library.Database.BeginTransactionAsync() : null;
        if (nested is null)
        {
            await outer.CreateSavepointAsync(name);
        }

        _isNested = true;
        await StepsAsync(2);
        _isNested = false;
        await (_random.Next(3) switch
        {
            0 => nested?.CommitAsync() ?? outer.ReleaseSavepointAsync(name),
            1 => nested?.RollbackAsync() ?? outer.RollbackToSavepointAsync(name),
            _ => nested?.DisposeAsync().AsTask() ?? outer.GetDbTransaction().RollbackAsync(name),
        });
    }
}
