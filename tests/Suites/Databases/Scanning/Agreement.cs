namespace Ccr.Databases.Tests.Scanning;

/// <summary>Compares Ccr's answers with what a server has done, and counts both results of each question.</summary>
internal sealed class Agreement
{
    private readonly Dictionary<string, int[]> _counts = [];

    public void Compare(string question, bool atServer, bool inText, string sql)
    {
        Assert.True(atServer == inText, $"The server says {atServer} to '{question}' for {SqlGenerator.Shown(sql)}");
        _counts.TryAdd(question, [0, 0]);
        _counts[question][atServer ? 1 : 0]++;
    }

    /// <summary>Fails if the server has rejected nearly all texts, or nearly all had the same answer.</summary>
    public void AssertCovers(int questions)
    {
        Assert.Equal(questions, _counts.Count);
        Assert.All(_counts, one => Assert.True(one.Value.Min() >= 5, $"{one.Key}: {string.Join(", ", one.Value)}"));
    }
}
