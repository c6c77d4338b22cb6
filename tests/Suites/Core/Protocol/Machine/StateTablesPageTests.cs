namespace Ccr.Protocol.Tests.Machine;

/// <summary>Whoever reads of a state in an error finds it explained as it is.</summary>
public sealed class StateTablesPageTests
{
    [Fact]
    public void ThePageSaysWhatTheTablesSay()
    {
        string text = StateTablesPage.Text();
        if (Environment.GetEnvironmentVariable("CCR_WRITE_PAGE") == "state-tables")
        {
            File.WriteAllText(StateTablesPage.Path, text);
        }

        Assert.True(File.Exists(StateTablesPage.Path) && File.ReadAllText(StateTablesPage.Path) == text,
            "src/Core/Protocol/Machine/README.md differs from the tables. It is written again by: "
            + "CCR_WRITE_PAGE=state-tables ./ccr test --group Core/Protocol");
    }
}
