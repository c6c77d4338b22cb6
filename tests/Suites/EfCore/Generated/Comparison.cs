using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EfCore.Tests.Generated;

/// <summary>
/// Runs generated programs in EF Core's own transaction and in RunAsync, with and without a conflict. It compares the
/// results, the exception, the events, the tracked entities and the rows.
/// </summary>
/// <param name="ccr">A runtime with the database "library".</param>
/// <param name="provider">Chooses the provider with EnableRetryOnFailure, and with no delay.</param>
/// <param name="identity">The type of a generated key.</param>
/// <param name="conflict">A statement that fails with a conflict.</param>
internal sealed class Comparison(
    CcrRuntime ccr, Func<DbContextOptionsBuilder, DbContextOptionsBuilder> provider, string identity, string conflict)
{
    public async Task RunAsync(int firstSeed, int count)
    {
        foreach (int seed in Enumerable.Range(firstSeed, count))
        {
            foreach (bool meetsConflict in (bool[])[false, true])
            {
                string plain = await OutcomeAsync(seed, meetsConflict, usesCcr: false);
                string withCcr = await OutcomeAsync(seed, meetsConflict, usesCcr: true);
                Assert.True(plain == withCcr, $"Seed {seed}\nEF Core:\n{plain}\nRunAsync:\n{withCcr}");
                Assert.StartsWith(meetsConflict ? "2 attempts" : "1 attempts", plain);
            }
        }
    }

    /// <summary>What EF Core's manual shows, with the reset of the change tracker that a retry needs there.</summary>
    private static Task InOwnTransactionAsync(Library library, Func<Task> work)
    {
        bool isValidated = library.ChangeTracker.Entries().Any();
        return library.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            library.ChangeTracker.Clear();
            if (isValidated)
            {
                await library.Authors.SingleAsync(one => one.Id == 1);
            }

            await using IDbContextTransaction transaction = await library.Database.BeginTransactionAsync();
            try
            {
                await work();
            }
            catch
            {
                await transaction.RollbackAsync();
                throw;
            }

            await transaction.CommitAsync();
        });
    }

    private async Task<string> OutcomeAsync(int seed, bool meetsConflict, bool usesCcr)
    {
        await using Library observer = new(provider(new()).Options);
        await observer.Database.ExecuteSqlRawAsync(Library.Reset(identity));
        EventRecorder recorder = new();
        DbContextOptionsBuilder options = provider(new()).AddInterceptors(recorder);
        await using Library library = new((usesCcr ? options.UseCcr(ccr.Database("library")) : options).Options);
        if (seed % 2 == 0)
        {
            await library.Authors.SingleAsync(one => one.Id == 1); // as a validator does
        }

        List<string> results = [];
        int attempts = 0;

        Exception? error = await Record.ExceptionAsync(
            () => usesCcr ? ccr.RunAsync(_ => WorkAsync()) : InOwnTransactionAsync(library, WorkAsync));

        Assert.True(error is null or FormatException, $"Seed {seed}, with Ccr: {usesCcr}: {error}");
        List<string> notes =
            await observer.Database.SqlQuery<string>($"SELECT text FROM notes ORDER BY 1").ToListAsync();
        return $"""
            {attempts} attempts, {error?.Message}
            {string.Join(", ", results)}
            {string.Join(' ', recorder.Events)}
            {library.Tracked()} {library.Database.CurrentTransaction}
            {string.Join(' ', await observer.Authors.AsNoTracking().OrderBy(one => one.Id).ToListAsync())}
            {string.Join(' ', await observer.Books.AsNoTracking().OrderBy(one => one.Id).ToListAsync())}
            {string.Join(' ', notes)}
            """;

        Task WorkAsync() =>
            new GeneratedWork(library, seed, usesCcr, ++attempts == 1 && meetsConflict ? conflict : null, results)
                .RunAsync();
    }
}
