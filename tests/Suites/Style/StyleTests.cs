namespace Ccr.Style.Tests;

/// <summary>Style as a test: no rule here rests on memory.</summary>
public sealed class StyleTests
{
    private static IEnumerable<SourceFile> Written => Repository.Files.Where(f => !f.IsIn("tests/Suites/Style"));

    private static IEnumerable<SourceFile> Product =>
        Repository.CSharp.Where(f => f.IsIn("src") || f.IsIn("demo") || f.IsIn("bench") || f.IsIn("samples"));

    [Fact]
    public void Lines_fit_120_columns() => Finding.None(Repository.Files.SelectMany(StyleRules.LongLines));

    [Fact]
    public void A_file_has_one_subject_and_at_most_500_lines() =>
        Finding.None(Repository.Files.SelectMany(StyleRules.LongFile));

    [Fact]
    public void A_method_fits_a_screen() => Finding.None(Repository.CSharp.SelectMany(StyleRules.LongMethods));

    [Fact]
    public void Usings_are_sorted() => Finding.None(Repository.CSharp.SelectMany(StyleRules.UnsortedUsings));

    [Fact]
    public void No_unfinished_work_or_foreign_words() =>
        Finding.None(Written.SelectMany(StyleRules.BannedWords));

    [Fact]
    public void No_error_is_swallowed() => Finding.None(Repository.CSharp.SelectMany(StyleRules.SwallowedErrors));

    [Fact]
    public void No_thread_waits_for_asynchronous_work() => Finding.None(Product.SelectMany(StyleRules.BlockingWaits));

    [Fact]
    public void No_test_blocks_in_a_sleep_or_is_skipped() => Finding.None(
        Repository.CSharp.Where(f => f.IsIn("tests") && !f.IsIn("tests/Suites/Style"))
            .SelectMany(StyleRules.SleepsAndSkips));

    [Fact]
    public void What_a_class_of_tests_has_begun_is_ended() =>
        Finding.None(Repository.CSharp.Where(f => f.IsIn("tests")).SelectMany(StyleRules.NeverDisposed));
}
