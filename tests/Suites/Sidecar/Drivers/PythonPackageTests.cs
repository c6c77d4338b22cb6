using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests.Drivers;

/// <summary>The cases of the Python package, with Debian's libraries and with current ones.</summary>
[Trait("Category", "Long")]
[Needs($"{Wheel} {Psycopg} {Psycopg2} {PsycopgPool} {Asyncpg} {SqlAlchemy} {Django} {CurrentPython}")]
public sealed class PythonPackageTests(Servers servers) : ClientTest(servers)
{
    private const string PsycopgPool = "/usr/lib/python3/dist-packages/psycopg_pool/__init__.py";

    public static MatrixTheoryData<string, bool> PackageCases => new(
        [
            "work_that_would_run_later", "other_drivers", "hooks_and_listeners", "cancellation", "late_tasks",
            "shared_timer", "shared_connection", "own_transactions", "psycopg2_classes", "held_cursors", "pools",
            "asyncpg_statements", "thread_pool", "psycopg2_settings", "joined_threads", "late_threads",
            "shared_thread",
        ],
        [false, true]);

    public static MatrixTheoryData<string, bool> OrmCases => new(
        ["session_outside_the_work", "objects_outside_the_work", "asynchronous_session", "django_script"],
        [false, true]);

    [Theory]
    [MemberData(nameof(PackageCases))]
    public Task Each_statement_runs_in_its_own_work_s_transaction(string name, bool isCurrent) =>
        AssertPythonKeepsOneRowAsync(PythonOf(isCurrent), "package_cases.py", name);

    [Theory]
    [MemberData(nameof(OrmCases))]
    public Task A_rollback_leaves_an_ORM_as_its_own_does(string name, bool isCurrent) =>
        AssertPythonKeepsOneRowAsync(PythonOf(isCurrent), "orm_cases.py", name);

    [Theory]
    [InlineData("psycopg_cases.py", "pipeline")]
    [InlineData("psycopg_cases.py", "failed_pipeline")]
    [InlineData("psycopg_cases.py", "copy")]
    [InlineData("psycopg_cases.py", "cancel")]
    [InlineData("psycopg_cases.py", "prepared_statements")]
    [InlineData("psycopg_cases.py", "nested_transactions")]
    [InlineData("asyncpg_cases.py", "own_transactions")]
    public Task A_current_driver_works_with(string program, string feature) =>
        AssertPythonKeepsOneRowAsync(PythonOf(isCurrent: true), program, feature);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Connections_serve_again_after_a_timeout(bool isCurrent) =>
        AssertPythonKeepsOneRowAsync(PythonOf(isCurrent), "package_cases.py", "timeout");

    private static string PythonOf(bool isCurrent) => isCurrent ? Prerequisites.Find(CurrentPython) : Python;
}
